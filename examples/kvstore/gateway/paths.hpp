// The mapping from the gateway's URL paths to gRPC methods.
#pragma once

#include <string_view>

namespace kvstore {

/// Whether `path` belongs to the gateway, even if there is no method at it.
[[nodiscard]] bool is_gateway_path(std::string_view path);
/// Returns the name in Methods of the method at `path`, or an empty string if there is none.
[[nodiscard]] std::string_view method_at(std::string_view path);

}  // namespace kvstore
