// Which watchers are live, and which need the history.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "watch/interval_index.hpp"
#include "watch/stream_state.hpp"

namespace kvstore::watch {

/// Owner: the registry's lock.
class WatcherTable {
 public:
  /// In the order of what they need next.
  using Queue = std::set<std::pair<std::int64_t, Watcher*>>;

  /// The only way to change a watcher's state, and what it needs next.
  void place(Watcher& watcher, Watcher::State state, std::int64_t next);

  [[nodiscard]] const IntervalIndex<Watcher>& live() const { return live_; }
  [[nodiscard]] const Queue& behind() const { return behind_; }
  [[nodiscard]] const Queue& reading() const { return reading_; }
  [[nodiscard]] const Queue& waiting() const { return waiting_; }
  /// Those that want to see a deletion of `range`, or of a part of it.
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
