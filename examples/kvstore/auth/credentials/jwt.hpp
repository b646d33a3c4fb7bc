// JSON Web Tokens (RFC 7519) with etcd's claims: username, revision and exp. Threads: any.
#pragma once

#include <string>

#include "raftkit/result.hpp"

#include "auth/credentials/claims.hpp"
#include "auth/credentials/token_format.hpp"

namespace kvstore::auth {

class JwtKey;

/// Rounds `expires` down to a whole second, as etcd does. Errors: invalid_argument if JSON cannot
/// represent the claims exactly · those of JwtKey::sign.
[[nodiscard]] raftkit::Result<std::string> make_jwt(const Claims& claims,
                                                    const JwtKey& key,
                                                    TokenTime expires);

/// Verifies the signature with the key's method first, so it never parses JSON from a stranger.
[[nodiscard]] ParsedToken parse_jwt(const TokenParts& token, const JwtKey& key);

}  // namespace kvstore::auth
