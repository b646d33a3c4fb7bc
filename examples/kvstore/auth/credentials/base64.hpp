// Base64 for tokens and password hashes. The decoders accept only the canonical encoding, so no two
// texts decode to the same bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvstore::auth {

/// Uses the URL-safe alphabet without padding (RFC 7515, section 2).
[[nodiscard]] std::string to_base64url(std::string_view bytes);
[[nodiscard]] std::optional<std::string> from_base64url(std::string_view text);
/// Expects the standard alphabet with padding.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

}  // namespace kvstore::auth
