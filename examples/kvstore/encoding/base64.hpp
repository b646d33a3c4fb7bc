// A base64 decoder for JSON requests, tokens and password hashes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvstore::encoding {

/// Accepts what the Go decoders in etcd's gateways accept: the standard or the URL alphabet, with
/// or without padding, line breaks anywhere, and any value in the unused bits at the end.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);

}  // namespace kvstore::encoding
