// The decision whether a leader hands its leadership over, and to which voter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "raftkit/raw_node.hpp"

#include "driver/leadership/stalls.hpp"
#include "driver/log/writes.hpp"
#include "driver/ports.hpp"

namespace raftkit::driver {

struct DriverOptions;
class ReportExchange;

/// Moves the leadership away from a disk that is full, hung or slow, from a stalled or damaged
/// state machine, and from a node that is stopping. A leader never steps down without a successor:
/// if no other voter can be elected, the group is no better off without a leader.
///
/// Owner: driver.
class LeaderHandover {
 public:
  /// The driver's state at a tick.
  struct View {
    std::uint64_t now = 0;  ///< in ticks
    bool takes_requests = false;
    bool is_stopping = false;
    bool is_log_full = false;
    bool is_applying = false;
    bool has_witness = false;
  };

  LeaderHandover(const DriverOptions& options,
                 RawNode& node,
                 Ports& ports,
                 const std::set<NodeId>& connected,
                 const ReportExchange& reports);

  void on_written() { log_.on_progress(); }
  void on_applied() { state_machine_.on_progress(); }
  void set_unsound(bool is_unsound);
  void tick(const View& view, const Writes& writes);
  /// Starts a transfer. If this node remains the leader, it prefers other voters from then on.
  void transfer_to(NodeId target);
  /// The core chooses the successor of a leader that is being removed, so it must know which
  /// members work. (C4)
  void report_fitness(const Membership& members);

  /// Returns the voter that is furthest among those that have been asked least often. With `after`,
  /// it must be a voter there, too.
  [[nodiscard]] std::optional<NodeId> best_successor(const Membership* after = nullptr) const;
  /// Returns the voter that should replace a leader whose host has a full or hung disk, if any.
  /// `writable` are the other members that are available, and whose hosts can write.
  [[nodiscard]] std::optional<NodeId> successor_among(const std::set<NodeId>& writable) const;
  /// The leader learns of a stall only when it has lasted for the stall timeout. If a long command
  /// keeps all state machines busy, each successor declines before that, and the leader stays.
  [[nodiscard]] bool declines_to_lead() const {
    return is_unsound_ || log_.is_stalled() || state_machine_.is_late();
  }
  [[nodiscard]] bool is_stalled() const { return log_.is_stalled() || state_machine_.is_stalled(); }
  /// Returns the ticks for which the log or the state machine has finished none of its work.
  [[nodiscard]] std::uint64_t longest_wait() const {
    return std::max(log_.waited(), state_machine_.waited());
  }
  [[nodiscard]] bool is_log_stalled() const { return log_.is_stalled(); }
  /// Returns whether this leader cannot commit, because too few voters can write (C5).
  [[nodiscard]] bool is_blocked() const;
  /// Returns whether it is blocked, and the others may be a quorum that can write (C6).
  [[nodiscard]] bool is_replaceable() const { return is_blocked() && may_have_successor_; }
  /// Returns whether it has been blocked since this node became the leader.
  [[nodiscard]] bool was_blocked() const { return blocked_in_ == node_.term(); }
  /// Returns how often this member has handed over because its disk was slow.
  [[nodiscard]] std::uint64_t slow_handovers() const { return slow_handovers_; }

 private:
  /// The attempts of a leader whose log or state machine is late.
  struct Attempts {
    std::uint64_t electable_ticks = 0;  // for so long another voter could have been elected
    std::uint64_t pause_ticks = 0;      // until the next round
    std::set<NodeId> tried;             // in this round
  };
  /// The wait for the leader's disk to store what a follower has stored.
  struct Lag {
    Index goal;
    std::uint32_t ticks = 0;
    bool was_slow = false;  // in the previous wait
  };

  [[nodiscard]] std::pair<std::int64_t, Index> rank(const ProgressStatus& voter) const;
  void watch_workers(const View& view, const Writes& writes);
  void watch_quorum(const Writes& writes);
  [[nodiscard]] std::vector<NodeId> working(std::vector<NodeId> members) const;
  void update_hold_back();
  void leave_before_stop();
  void leave_full_disk();
  void leave_damage(std::uint64_t now);
  void leave_stall(const Writes& writes);
  void leave_slow_disk();
  void hand_over(NodeId successor, StallReport::Part part, std::uint64_t waited_ticks);

  const DriverOptions& options_;
  RawNode& node_;
  Ports& ports_;
  const std::set<NodeId>& connected_;
  const ReportExchange& reports_;
  StallWatch log_;
  StallWatch state_machine_;
  std::map<NodeId, std::int64_t> transfers_;  // by target, since this node became the leader
  Attempts attempts_;
  Lag lag_;
  std::uint64_t slow_handovers_ = 0;
  std::uint32_t blocked_ticks_ = 0;  // up to an election timeout
  std::optional<Term> blocked_in_;
  bool may_have_successor_ = false;
  bool is_unsound_ = false;
  std::uint32_t unsound_attempts_ = 0;
  std::uint64_t next_unsound_attempt_ = 0;  // in ticks
};

}  // namespace raftkit::driver
