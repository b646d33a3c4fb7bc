// Detection of a log or a state machine that has stalled, and the choice of a successor.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "raftkit/status.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// A stall event that the driver reports for the operator's log.
struct StallReport {
  enum class Part : std::uint8_t { log, state_machine };
  enum class Stage : std::uint8_t { began, handing_over, ended };

  Part part = Part::log;
  Stage stage = Stage::began;
  std::uint64_t ticks = 0;  ///< without progress
  NodeId successor = {};    ///< handing_over only
};

/// Measures how long a worker has had work without finishing any of it.
///
/// A worker that is always slow is not stalled: the limit is four times the longest recent wait,
/// but at least `timeout_ticks` and at most five times that.
///
/// Owner: driver.
class StallWatch {
 public:
  explicit StallWatch(std::uint64_t timeout_ticks) : timeout_(timeout_ticks) {}

  void on_progress() { has_progressed_ = true; }
  /// Returns the stage that this tick begins, if any, with the length of the wait.
  [[nodiscard]] std::optional<StallReport> tick(StallReport::Part part, bool has_work);

  [[nodiscard]] std::uint64_t waited() const { return has_progressed_ ? 0 : waited_; }
  /// The worker has been busy for half of the timeout, and may be about to stall.
  [[nodiscard]] bool is_late() const { return waited() > timeout_ / 2; }
  [[nodiscard]] bool is_stalled() const { return is_stalled_; }

 private:
  std::uint64_t timeout_;
  std::uint64_t waited_ = 0;
  std::uint64_t recent_wait_ = 0;  // the longest one; fades while the worker is quick or idle
  bool has_progressed_ = false;    // since the last tick
  bool is_stalled_ = false;
};

/// Decides whether a stalled leader hands over, and to which voter. It never steps down without a
/// successor: if no other voter can be elected, the group is no better off without a leader.
///
/// Owner: driver.
class Succession {
 public:
  explicit Succession(std::uint32_t election_timeout_ticks)
      : election_timeout_(election_timeout_ticks) {}

  /// Call it on each tick in which the leader's log or state machine is late. Returns the voter to
  /// transfer leadership to now, if any.
  [[nodiscard]] std::optional<NodeId> tick(const RaftStatus& status,
                                           const std::set<NodeId>& connected,
                                           const StallWatch& log,
                                           const StallWatch& state_machine);
  /// Call it on all other ticks.
  void reset();

 private:
  std::uint64_t election_timeout_;
  std::uint64_t electable_ticks_ = 0;  // for so long another voter could have been elected
  std::uint64_t pause_ticks_ = 0;      // until the next round of attempts
  std::set<NodeId> tried_;             // in this round
};

/// Notices a leader whose disk is always slow in a group with a witness. The witness gets only what
/// the leader has synced, so the healthy site cannot commit without that disk. (W11)
///
/// Owner: driver.
class SlowLeaderWatch {
 public:
  /// Call it on each of the leader's ticks. Returns a successor when two writes in a row have been
  /// on a follower's disk for an election timeout, but not on the leader's.
  [[nodiscard]] std::optional<NodeId> tick(const RaftStatus& status,
                                           const std::set<NodeId>& connected,
                                           std::uint32_t election_timeout_ticks);

 private:
  Index goal_;  // what a follower had stored when the wait began
  std::uint32_t waited_ = 0;
  bool was_slow_ = false;  // in the previous wait
};

}  // namespace raftkit::driver
