// How far each replica is behind its leader, and whether it advances.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"

namespace raftkit::driver {

class ReportExchange;

/// Has the definitions of C7 in docs/protocol.md. A leader judges all members, and a follower only
/// itself. Owner: driver.
class Distances {
 public:
  Distances(const DriverState& state, const ReportExchange& reports, const Ports& ports)
      : state_(state), reports_(reports), ports_(ports) {}

  void on_leader_changed();
  void tick();

  /// Returns whether the member has no fault, and is near its leader.
  [[nodiscard]] bool is_current(NodeId member) const;
  /// Returns whether the member applies within an election timeout what its leader has applied.
  [[nodiscard]] bool is_near(NodeId member) const;
  /// Returns whether the follower's applied index rises, or a snapshot is on its way to it.
  [[nodiscard]] bool makes_progress(NodeId follower) const;
  /// Returns whether the follower has stored its recent entries within half an election timeout.
  [[nodiscard]] bool is_quick(NodeId follower) const;
  /// Returns whether this replica has applied nothing for two election timeouts, although its
  /// leader has finished the same work, or is out of reach.
  [[nodiscard]] bool stands_still() const { return still_ticks_ > 2 * timeout(); }
  /// Returns for how long this replica has been trying to reach a position of its leader.
  [[nodiscard]] std::uint64_t ticks_behind() const { return own_.ticks; }

 private:
  /// The wait for a member to apply what its leader had applied. [thesis §4.2.1]
  struct Round {
    std::optional<Index> goal = {};
    std::uint64_t ticks = 0;
    bool follows_short_one = false;
  };
  struct Follower {
    NodeId id;
    Round round;
    Index to_store = {};
    std::optional<std::uint64_t> storing_ticks = {};  // empty once it has stored that
    std::uint64_t slow_at = 0;                        // as Ports::now(), as is the next one
    std::uint64_t quick_from = 0;
  };

  [[nodiscard]] std::uint64_t timeout() const {
    return state_.options().raft.election_timeout_ticks;
  }
  /// Returns nothing while this member has no leader that it can reach.
  [[nodiscard]] std::optional<Index> applied_by_leader() const;
  [[nodiscard]] Index applied_by(NodeId member) const;
  [[nodiscard]] const Follower* find(NodeId id) const;
  void advance(Round& round, Index applied, std::optional<Index> leaders) const;
  void time_writes(Follower& follower, Index stored, Index last) const;
  void watch_standstill(std::optional<Index> leaders);

  const DriverState& state_;
  const ReportExchange& reports_;
  const Ports& ports_;
  Round own_;
  std::vector<Follower> followers_;
  Index applied_;     // at the last tick
  Index working_on_;  // the end of what the state machine had got when it began its present call
  std::uint64_t still_ticks_ = 0;
};

}  // namespace raftkit::driver
