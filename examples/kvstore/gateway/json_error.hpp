// Error responses of the JSON gateway.
#pragma once

#include <string>

#include "grpc/status.hpp"
#include "http/page.hpp"

namespace kvstore {

inline constexpr const char* kJsonType = "application/json";

/// Returns the HTTP status for a gRPC status code.
[[nodiscard]] boost::beast::http::status http_status(StatusCode code);
/// Returns the error response for a call that has sent nothing yet.
[[nodiscard]] HttpAnswer json_error(const Status& status);
/// Returns the line that ends a streamed response with an error.
[[nodiscard]] std::string json_error_line(const Status& status);

}  // namespace kvstore
