// A table of all watchers, indexed by their state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "watch/interval_index.hpp"
#include "watch/stream_state.hpp"

namespace kvstore::watch {

/// Owner: the holder of the registry's mutex.
class WatcherTable {
 public:
  /// Watchers ordered by the next revision that they need.
  using Queue = std::set<std::pair<std::int64_t, Watcher*>>;

  /// Sets a watcher's state and the next revision that it needs. No other code may change these
  /// two.
  void place(Watcher& watcher, Watcher::State state, std::int64_t next);

  [[nodiscard]] const IntervalIndex<Watcher>& live() const { return live_; }
  [[nodiscard]] const Queue& behind() const { return behind_; }
  [[nodiscard]] const Queue& reading() const { return reading_; }
  [[nodiscard]] const Queue& waiting() const { return waiting_; }
  /// Returns the live watchers that subscribe to deletions in any part of `range`.
  [[nodiscard]] std::vector<Watcher*> live_on_deletion(const mvcc::KeyRange& range) const;
  [[nodiscard]] std::vector<Watcher*> all_live() const;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t slow() const { return slow_; }

 private:
  void leave(Watcher& watcher);
  void enter(Watcher& watcher);

  IntervalIndex<Watcher> live_;
  Queue behind_;
  Queue reading_;
  Queue waiting_;
  std::size_t size_ = 0;
  std::size_t slow_ = 0;
};

}  // namespace kvstore::watch
