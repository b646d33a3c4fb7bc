// The sleep state of a replica, and the rules for when it may sleep.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "hub/replica.hpp"

namespace raftkit::hub {

/// A replica is *awake* and gets ticks, or *asleep*, or *waiting* in the queue to wake. Safety does
/// not depend on ticks, and sleep only prolongs the promise that leases rest on, so every rule
/// about sleep is one of liveness. A replica sleeps in one of three ways:
///
/// - A leader, when the followers on hosts that are heard hold everything and are a quorum with it.
/// - A follower, while its leader's host is heard and none of that host's notices is missing.
/// - A replica without a leader, while too few voters are available to elect one.
///
/// Owner: replica.
class SleepPolicy {
 public:
  using State = Replica::State;

  SleepPolicy(Context& context, HostedReplica& replica) : context_(context), replica_(replica) {}

  void enter(State state);
  /// Queues a sleeping replica for waking.
  void doubt();
  /// The same, only if it can no longer sleep.
  void review();
  /// The host can write again, so a follower that fell asleep behind its leader must wake.
  void catch_up();
  /// Call it before a caller's request wakes the replica.
  void note_request();
  void note_activity() { is_quiet_ = false; }
  void note_heartbeat() { since_ = context_.now; }
  /// Returns whether the replica may fall asleep in this tick.
  [[nodiscard]] bool tick();
  /// Returns whether the follower obeys a `sleep` notice. If so, the caller must put it to sleep.
  [[nodiscard]] bool accept(const Notice& notice);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] std::uint64_t missed_ticks() const { return context_.now - since_; }
  [[nodiscard]] bool may_stay_asleep() const;
  [[nodiscard]] bool can_sleep_through(const Envelope& envelope) const;

 private:
  [[nodiscard]] const driver::Driver& driver() const;
  [[nodiscard]] bool may_fall_asleep() const;
  [[nodiscard]] bool are_followers_settled(const RaftStatus& status) const;
  [[nodiscard]] bool can_end_reliance() const;
  [[nodiscard]] bool may_get_quorum() const;

  Context& context_;
  HostedReplica& replica_;
  State state_ = State::asleep;
  WakeQueue::Place place_;   // while it is waiting
  bool is_behind_ = false;   // it fell asleep without being settled
  bool is_quiet_ = false;    // nothing but heartbeats since the last tick
  std::uint64_t since_ = 0;  // the tick from which on it has missed ticks
  // A leader's state, from a caller's wake-up until the next tick.
  std::optional<SnapshotMeta> woken_at_;
};

}  // namespace raftkit::hub
