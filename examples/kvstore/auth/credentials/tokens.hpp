// Issuing and checking tokens. Neither needs a log entry.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "auth/credentials/claims.hpp"
#include "auth/credentials/token_options.hpp"
#include "auth/credentials/token_table.hpp"

namespace kvstore::auth {

/// Proves only who a token was issued to. The caller decides whether that user still exists and
/// still has the same password. Thread-safe.
class Tokens {
 public:
  /// Wall-clock time, because tokens travel between members.
  using Time = std::chrono::system_clock::time_point;

  explicit Tokens(TokenOptions options);

  [[nodiscard]] TokenOptions::Kind kind() const;

  /// `secret` is the cluster's secret, which signs simple tokens. Signing a JWT can take
  /// milliseconds. Errors: not_supported with etcd's text, if there is only a public key or
  /// tokens are disabled · invalid_argument for an empty secret, or for a user name that a token
  /// cannot carry · io_error.
  [[nodiscard]] raftkit::Result<std::string> issue(const Claims& claims,
                                                   std::string_view secret,
                                                   Time now) const;
  /// Checks `token` and, if it is a valid simple token, renews it at this member. A token that was
  /// valid before is looked up in a bounded table, without any cryptography. No simple token is
  /// valid under an empty secret.
  [[nodiscard]] CheckedToken check(std::string_view token, std::string_view secret, Time now);

 private:
  const TokenOptions options_;
  TokenTable table_;
};

}  // namespace kvstore::auth
