// The groups that are awake, and the queue of those that wait to wake.
#pragma once

#include <algorithm>
#include <cstddef>
#include <list>
#include <optional>
#include <set>

#include "raftkit/types.hpp"

namespace raftkit::hub {

/// If all groups woke at once after a start or the loss of a host, their messages would come too
/// late, and they would hold election after election. So they wake from one queue, while few are
/// awake. Some wake on each tick in any case, because busy groups may never sleep.
///
/// Owner: hub.
class WakeQueue {
 public:
  using Place = std::list<GroupId>::iterator;

  explicit WakeQueue(std::size_t max_waking) : max_waking_(max_waking) {}

  void woke(GroupId group) { awake_.insert(group); }
  void fell_asleep(GroupId group) { awake_.erase(group); }
  [[nodiscard]] Place enqueue(GroupId group) { return waiting_.insert(waiting_.end(), group); }
  void leave(Place place) { waiting_.erase(place); }

  /// A host has died. If that has queued many groups, the queue pauses for a heartbeat interval or
  /// two, so that the elections for which callers are waiting do not wait behind hundreds of
  /// others.
  void let_callers_pass() {
    if (waiting_.size() > max_waking_) paused_ticks_ = 2;
  }

  void tick() {
    allowance_ = std::max<std::size_t>(1, max_waking_ / 16);
    if (paused_ticks_ > 0) --paused_ticks_;
  }
  /// Returns the group whose turn it is. The caller must make it leave() the queue.
  [[nodiscard]] std::optional<GroupId> take_turn() {
    if (paused_ticks_ > 0) return std::nullopt;
    if (waiting_.empty() || (awake_.size() >= max_waking_ && allowance_ == 0)) return std::nullopt;
    if (allowance_ > 0) --allowance_;
    return waiting_.front();
  }

  [[nodiscard]] const std::set<GroupId>& awake() const { return awake_; }
  [[nodiscard]] std::size_t waiting() const { return waiting_.size(); }

 private:
  std::size_t max_waking_;
  std::size_t allowance_ = 0;  // how many may still wake in this tick, however many are awake
  unsigned paused_ticks_ = 0;
  std::set<GroupId> awake_;
  std::list<GroupId> waiting_;
};

}  // namespace raftkit::hub
