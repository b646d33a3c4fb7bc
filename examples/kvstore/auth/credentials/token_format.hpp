// The structure that simple tokens and JWTs share: a signed part, a dot, and a signature in
// base64url.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string_view>

#include "auth/credentials/claims.hpp"

namespace kvstore::auth {

/// No longer token is issued or parsed.
inline constexpr std::size_t kMaxTokenBytes = 8192;

using TokenTime = std::chrono::system_clock::time_point;

/// Views into a token.
struct TokenParts {
  std::string_view signed_part;
  std::string_view signature;
};

/// A parsed token. Its outcome does not yet take the time into account, so it is never `expired`.
struct ParsedToken {
  CheckedToken checked = {};
  TokenTime not_before = TokenTime::min();
  TokenTime expires = TokenTime::min();  ///< The first moment at which the token is invalid.
};

/// Returns nothing if the token is too long or lacks a part.
[[nodiscard]] std::optional<TokenParts> split_token(std::string_view token);

/// Returns `start + ttl`, or the latest possible time if the sum overflows. `ttl` must not be
/// negative.
[[nodiscard]] TokenTime expiry_after(TokenTime start, std::chrono::nanoseconds ttl);

}  // namespace kvstore::auth
