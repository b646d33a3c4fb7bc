// Decides when a member or host that has started may count as ready for the first time.
#pragma once

#include <set>

#include "control/report.hpp"

namespace raftkit::control {

/// A rolling update stops the next host as soon as this one is ready. So a host must first be part
/// of its cluster, and have caught up. Owner: the engine's strand.
class Readiness {
 public:
  /// `is_new` says that the host has started without any replica.
  explicit Readiness(bool is_new) : is_new_(is_new) {}

  /// Returns what the start still waits for. Once that was nothing, it stays so. `cluster` may be
  /// null.
  [[nodiscard]] std::optional<StartWait> check(const HostReport& own,
                                               runtime::Engine& engine,
                                               const placement::Placement* cluster);

 private:
  [[nodiscard]] std::optional<StartWait> check_replicas(const HostReport& own, bool is_patient);

  const bool is_new_;
  std::set<GroupId> caught_up_;
  std::uint64_t moved_at_ = 0;  // the last tick at which a replica was moving
  bool has_passed_ = false;
};

/// Returns whether the member or host can serve any call. One group without a leader must not take
/// all its hosts out of a load balancer.
[[nodiscard]] bool still_serves(const HostReport& own);

}  // namespace raftkit::control
