// Observes whether a cluster's leader relies on the witness, by the members' metrics and logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "jepsen-lite/cluster.hpp"

namespace raftkit::jepsen {

/// The waiting functions throw std::runtime_error after a minute. Owner: the cluster's thread.
class RelianceObserver {
 public:
  /// `cluster` has a witness, and must outlive the observer.
  explicit RelianceObserver(Cluster& cluster) : cluster_(cluster) {}

  /// Waits until there is a leader and the metric is 0 on all data members. Returns the leader.
  std::size_t await_in_step();
  /// Waits until the metric is 1 on one of `members`.
  void await_reliance(const std::vector<std::size_t>& members);
  /// Returns whether one of `members` has logged that it relies on the witness since the last
  /// await_in_step(). The witness may then be ahead of all other data members.
  [[nodiscard]] bool has_relied(const std::vector<std::size_t>& members) const;

 private:
  [[nodiscard]] bool reports(std::size_t member, double value) const;

  Cluster& cluster_;
  std::vector<std::uintmax_t> log_sizes_;  // of the data members, when they were last in step
};

}  // namespace raftkit::jepsen
