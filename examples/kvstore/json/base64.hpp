// A base64 decoder for the keys and values in JSON requests.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvstore::json {

/// Accepts what the Go decoders in etcd's gateways accept: the standard or the URL alphabet, with
/// or without padding, line breaks anywhere, and any value in the unused bits at the end.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);

}  // namespace kvstore::json
