// The identity behind a request.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvstore::auth {

/// Says only how the caller has identified itself. Rights decides, for the policy of one moment,
/// whether that identity is still valid and what it may do.
struct Caller {
  enum class Kind : std::uint8_t {
    anonymous,
    bad_token,    ///< The client sent a token that is malformed, forged or expired.
    token,        ///< The client sent a genuine token.
    certificate,  ///< The client's verified certificate has a common name.
    server,       ///< kvstore itself. No request can produce this kind.
  };

  Kind kind = Kind::anonymous;
  std::string user = {};
  std::uint64_t token_revision = 0;  ///< The auth revision at which the token was issued.
  std::string_view flaw = {};        ///< A literal that tells the log why the token is bad.
  bool has_empty_password = false;   ///< The token may only change its user's password.

  [[nodiscard]] static Caller server() { return {.kind = Kind::server}; }
};

}  // namespace kvstore::auth
