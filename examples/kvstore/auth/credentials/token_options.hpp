// The value of --auth-token, which selects and configures the kind of tokens.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

namespace kvstore::auth {

class JwtKey;

struct TokenOptions {
  enum class Kind : std::uint8_t {
    simple,
    jwt,
    none,  ///< Password logins are disabled, and only client certificates name users.
  };

  Kind kind = Kind::simple;
  /// A simple token expires this long after its last use, and a JWT this long after the login.
  std::chrono::nanoseconds ttl = std::chrono::minutes(5);
  std::shared_ptr<const JwtKey> key = nullptr;  ///< Set for Kind::jwt.
  std::string audience = {};  ///< If set, each JWT must name it in the claim "aud".
};

/// Parses the values of --auth-token and --auth-token-ttl, and reads the key files. Adds a sentence
/// to `warnings` for each setting that it ignores. Errors: invalid_option, whose message names the
/// value and the fix.
[[nodiscard]] raftkit::Result<TokenOptions> parse_token_options(std::string_view auth_token,
                                                                std::uint64_t simple_ttl_seconds,
                                                                std::vector<std::string>& warnings);

}  // namespace kvstore::auth
