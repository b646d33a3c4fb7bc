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
                                                    TokenTime expires,
                                                    const std::string& audience);

/// Verifies the signature with the key's method first, so it never parses JSON from a stranger.
/// Unless `audience` is empty, the token must name it.
[[nodiscard]] ParsedToken parse_jwt(const TokenParts& token,
                                    const JwtKey& key,
                                    const std::string& audience);

}  // namespace kvstore::auth
