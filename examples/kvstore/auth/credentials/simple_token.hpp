// Simple tokens, which every member can verify with the cluster's secret. Threads: any.
//
// A token is base64url(payload) "." base64url(HMAC-SHA256 of the text before the dot). The payload
// consists of these fields, with numbers in big-endian order:
//
//   1 byte     the version of the format, which is 1
//   8 bytes    the auth revision
//   8 bytes    the issue time, as signed nanoseconds since 1970
//   12 bytes   a random nonce
//   the rest   the user name, which is not empty
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "auth/credentials/claims.hpp"
#include "auth/credentials/token_format.hpp"

namespace kvstore::auth {

/// Errors: invalid_argument for an empty secret · io_error.
[[nodiscard]] raftkit::Result<std::string> make_simple_token(const Claims& claims,
                                                             std::string_view secret,
                                                             TokenTime now);

/// The result expires `ttl` after the issue time. It is also valid before the issue time, because
/// the clock of the issuing member may be ahead.
[[nodiscard]] ParsedToken parse_simple_token(const TokenParts& token,
                                             std::string_view secret,
                                             std::chrono::nanoseconds ttl);

}  // namespace kvstore::auth
