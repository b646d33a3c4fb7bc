// What a token says about its bearer.
#pragma once

#include <cstdint>
#include <string>

namespace kvstore::auth {

struct Claims {
  std::string user;
  std::uint64_t revision = 0;  ///< The auth revision at the login.
  /// The password_tag() at the login. It is 0 in the tokens of etcd and of kvstore 0.3.0.
  std::uint32_t password_tag = 0;

  friend bool operator==(const Claims&, const Claims&) = default;
};

struct CheckedToken {
  enum class Outcome : std::uint8_t {
    valid,
    malformed,      ///< This includes a JWT that names another algorithm or has missing or mistyped
                    ///< claims.
    bad_signature,  ///< This includes a JWT that was signed with another algorithm.
    expired,        ///< This includes a JWT that is not valid yet.
  };

  Outcome outcome = Outcome::malformed;
  /// Set if the token is valid. Also set, but unverified, for a simple token with a bad signature,
  /// because a lagging member may not know the secret yet.
  Claims claims = {};
};

}  // namespace kvstore::auth
