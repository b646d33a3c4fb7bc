// The decision whether a leader hands its leadership over, and to which voter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "raftkit/raw_node.hpp"

#include "driver/leadership/stalls.hpp"
#include "driver/log/writes.hpp"
#include "driver/ports.hpp"

namespace raftkit::driver {

class Distances;
struct DriverOptions;
class ReportExchange;

/// Begins each transfer that a leader decides on. It moves the leadership to a wanted leader, and
/// away from a disk that is full, hung or slow, from a stalled or damaged state machine, and from a
/// node that is stopping. A leader never steps down without a successor:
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

  /// What is known about the other members.
  struct Others {
    const ReportExchange& reports;
    const Distances& distances;
  };

  LeaderHandover(const DriverOptions& options,
                 RawNode& node,
                 Ports& ports,
                 const std::set<NodeId>& connected,
                 const Others& others);

  void on_written() { log_.on_progress(); }
  void on_applied() { state_machine_.on_progress(); }
  void set_unsound(bool is_unsound);
  void tick(const View& view, const Writes& writes);
  /// Starts a transfer. If this node remains the leader, it prefers other voters from then on.
  void transfer_to(NodeId target);
  /// The same for a leader that cannot go on. It makes one attempt in three election timeouts.
  void leave_to(NodeId target);
  /// Returns whether the voter is worth a transfer for balance, or away from a slow disk. (C8)
  [[nodiscard]] bool is_good_successor(NodeId voter) const;
  /// Returns whether a failed transfer or a slow disk still counts against the voter.
  [[nodiscard]] bool avoids(NodeId voter) const;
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
  [[nodiscard]] bool is_log_stalled() const { return log_.is_stalled(); }
  /// Returns whether this leader cannot commit, because too few voters can write (C5).
  [[nodiscard]] bool is_blocked() const;
  /// Returns whether it is blocked, and the others may be a quorum that can write (C6).
  [[nodiscard]] bool is_replaceable() const { return is_blocked() && may_have_successor_; }
  /// Returns whether it has been blocked since this node became the leader.
  [[nodiscard]] bool was_blocked() const { return blocked_in_ == node_.term(); }

 private:
  /// The attempts of a leader whose log or state machine is late.
  struct Attempts {
    std::uint64_t electable_ticks = 0;  // for so long another voter could have been elected
    std::uint64_t pause_ticks = 0;      // until the next round
    std::set<NodeId> tried;             // in this round
  };
  /// The transfers to one voter since this node became the leader.
  struct Tries {
    std::int64_t count = 0;
    std::uint64_t pause_ends_at = 0;  // as Ports::now(), which goes on while the group sleeps
  };
  /// The wait for the leader's disk to store what a follower has stored.
  struct Lag {
    Index goal;
    std::uint32_t ticks = 0;
    bool was_slow = false;  // in the previous wait
  };

  [[nodiscard]] std::tuple<std::int64_t, bool, Index> rank(const ProgressStatus& voter) const;
  [[nodiscard]] std::uint64_t in_timeouts(std::uint64_t count) const;
  [[nodiscard]] std::optional<NodeId> best_of(const std::vector<ProgressStatus>& voters) const;
  void watch_workers(const View& view, const Writes& writes);
  void watch_quorum(const Writes& writes);
  [[nodiscard]] std::vector<NodeId> working(std::vector<NodeId> members) const;
  void update_hold_back();
  void leave_before_stop();
  void leave_full_disk();
  void leave_damage();
  void leave_stall(const Writes& writes);
  void leave_slow_disk();
  void hand_over(NodeId successor, StallReport::Part part, std::uint64_t waited_ticks);

  const DriverOptions& options_;
  RawNode& node_;
  Ports& ports_;
  const std::set<NodeId>& connected_;
  const ReportExchange& reports_;
  const Distances& distances_;
  StallWatch log_;
  StallWatch state_machine_;
  std::map<NodeId, Tries> transfers_;
  std::uint64_t may_leave_at_ = 0;  // as Ports::now()
  Attempts attempts_;
  Lag lag_;
  std::uint32_t blocked_ticks_ = 0;  // up to an election timeout
  std::optional<Term> blocked_in_;
  bool may_have_successor_ = false;
  bool is_unsound_ = false;
};

}  // namespace raftkit::driver
