#include <algorithm>
#include <limits>
#include <utility>

#include "raftkit/sessions.hpp"

#include "base/time_of_thread.hpp"

namespace raftkit {

ClusterClock::ClusterClock(std::function<std::uint64_t()> local_time)
    : local_time_(std::move(local_time)) {}

std::uint64_t ClusterClock::at(std::uint64_t local_time) const {
  if (!base_) return 0;
  const std::uint64_t passed = local_time - std::min(local_time, base_->local_time);
  const std::uint64_t most = std::numeric_limits<std::uint64_t>::max() - base_->cluster_time;
  return base_->cluster_time + std::min(passed, most);
}

void ClusterClock::observe(std::uint64_t cluster_time) {
  const std::uint64_t local = local_time_();
  const std::lock_guard lock(mutex_);
  state_time_ = cluster_time;
  if (!base_ || cluster_time > at(local)) base_ = Base{cluster_time, local};
}

void ClusterClock::set(std::uint64_t cluster_time) {
  const std::uint64_t local = local_time_();
  const std::lock_guard lock(mutex_);
  // Replicas that set each other's clock back would lose a message's delay with every command.
  base_ = Base{std::max(cluster_time, replicas_ > 1 ? at(local) : state_time_), local};
}

std::uint64_t ClusterClock::now() const {
  if (const auto earlier = base::time_of_thread()) return *earlier;
  const std::uint64_t local = local_time_();
  const std::lock_guard lock(mutex_);
  return at(local);
}

}  // namespace raftkit
