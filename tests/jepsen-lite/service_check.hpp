// The check that members serve leases, locks and watches.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/coordination.hpp"

namespace raftkit::jepsen {

/// The workloads notice wrong answers, but not a cluster that gives none. This does.
///
/// Owner: the cluster's thread.
class ServiceCheck {
 public:
  /// `cluster` must outlive it.
  explicit ServiceCheck(Cluster& cluster);

  /// At each data member except those in `impaired`, a lease is granted, renewed and revoked, a
  /// lock is taken, and a watch delivers a put. Throws std::runtime_error with the member and the
  /// step if that has not happened within `limit` at one of them.
  void require(std::chrono::seconds limit, const std::vector<std::size_t>& impaired = {});
  /// Waits until the locks of attempts that failed have expired, so that no key changes afterwards.
  void finish();

 private:
  /// What failed; empty: nothing.
  [[nodiscard]] std::string attempt(Coordination& member);

  Cluster& cluster_;
  std::vector<Coordination> members_;
  std::uint64_t attempts_ = 0;
};

}  // namespace raftkit::jepsen
