// Fast failover: early elections after the leader's process has died.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "raftkit/types.hpp"

#include "base/random.hpp"

namespace raftkit::driver {

/// If the connection to the leader breaks and its host refuses a new one, the leader's process has
/// exited. Its followers then need not wait for an election timeout. They campaign a few times,
/// after short random delays that grow, and then fall back to the election timeout.
///
/// Owner: driver.
class Failover {
 public:
  Failover(std::uint32_t jitter_milliseconds, std::uint64_t seed)
      : jitter_milliseconds_(std::max(1U, jitter_milliseconds)), random_(seed) {}

  /// The connection to the leader broke.
  void lost(NodeId leader) { lost_leader_ = leader; }
  void connected(NodeId peer) {
    if (lost_leader_ == peer) lost_leader_.reset();
  }
  void leader_is(std::optional<NodeId> leader) {
    if (leader) campaigns_left_ = 0;
    if (lost_leader_ != leader) lost_leader_.reset();
  }
  [[nodiscard]] bool has_lost(NodeId leader) const { return lost_leader_ == leader; }

  void begin() { campaigns_left_ = kCampaigns; }
  /// Uses up one campaign. Returns false if none is left.
  [[nodiscard]] bool take_campaign() {
    if (campaigns_left_ == 0) return false;
    --campaigns_left_;
    return true;
  }
  /// Returns a random delay until the next campaign, in milliseconds.
  [[nodiscard]] std::uint32_t draw_wait() {
    const std::uint32_t attempt = kCampaigns - campaigns_left_;
    const std::uint32_t least = attempt == 0 ? 1 : jitter_milliseconds_ << attempt;
    return least + random_.below(jitter_milliseconds_);
  }

 private:
  static constexpr std::uint32_t kCampaigns = 5;

  std::uint32_t jitter_milliseconds_;
  base::Random random_;
  std::optional<NodeId> lost_leader_;  // until it is back, or another node leads
  std::uint32_t campaigns_left_ = 0;
};

}  // namespace raftkit::driver
