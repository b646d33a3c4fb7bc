// The holes and faults of etcd 3.4.23's authentication, which kvstore does not share.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "differential/auth_model.hpp"
#include "differential/auth_step.hpp"

namespace kvstore::differential {

/// A step, and the state in which the servers receive it.
struct Situation {
  const AuthStep& step;
  const AuthModel& model;
  /// Returns the keys of a lease or, given 0, those of all leases.
  std::function<std::vector<std::string>(std::int64_t lease)> leased_keys;
};

/// How the test keeps both stores in the same state. In the first three cases only kvstore
/// receives the request, and it must answer with the error that the name says.
enum class Treatment : std::uint8_t {
  refused,  ///< for lack of an identity or, if the caller has one, for lack of rights
  invalid_management,
  failed_login,
  etcd_gets_no_token,
  etcd_gets_the_token_of_root,
  etcd_revokes_the_range_first,
  etcd_lacks_the_root_permission,
};

struct KnownAuthDifference {
  std::string_view sentence;  ///< docs/kvstore/etcd-differences.md must contain it
  Treatment treatment;
  bool (*applies)(const Situation& situation);
};

[[nodiscard]] std::span<const KnownAuthDifference> known_auth_differences();
/// Returns the first that applies, or null if both servers must give the same answer.
[[nodiscard]] const KnownAuthDifference* known_auth_difference(const Situation& situation);

}  // namespace kvstore::differential
