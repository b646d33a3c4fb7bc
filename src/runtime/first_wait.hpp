// The shortened wait for a leader after the start of a single Node.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "raftkit/transport.hpp"

#include "driver/driver.hpp"

namespace raftkit::runtime {

/// Implements NodeOptions::shorten_first_wait. Owner: the strand.
class FirstWait {
 public:
  /// Without other voters there is no leader to wait for.
  void on_start(driver::Driver& driver) {
    const RaftOptions& options = driver.options().raft;
    const Membership& membership = *driver.membership();
    if (membership.is_joint() || membership.voters != std::vector{options.id}) {
      if (options.pre_vote) peers_.emplace();
      return;
    }
    for (std::uint32_t tick = 2 * options.election_timeout_ticks;
         tick > 0 && driver.soft_state().role == Role::follower;
         --tick)
      driver.tick();
  }

  /// As in etcd, two heartbeat intervals are left in which a leader can be heard of.
  void on_peer(const PeerReport& report, driver::Driver& driver) {
    if (!peers_ || report.state != PeerState::connected) return;
    peers_->insert(report.peer);
    if (peers_->size() < 2) return;
    peers_.reset();
    const SoftState state = driver.soft_state();
    if (state.role != Role::follower || state.leader) return;
    for (std::uint32_t tick = driver.options().raft.election_timeout_ticks; tick > 2; --tick)
      driver.tick();
  }

 private:
  std::optional<std::set<NodeId>> peers_;  // that have been connected, until the wait is shortened
};

}  // namespace raftkit::runtime
