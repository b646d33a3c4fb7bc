// Compacted history that is retained for the watchers that a compaction has overtaken.
//
// A watcher can be behind although its client reads all the time: a large deletion or a burst has
// sent it to the reader. The compaction that often follows a deletion must not cancel it.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "watch/registry.hpp"

namespace kvstore::watch {

namespace {

// A view keeps disk space, and up to two stages in memory. Past either limit it is retained only
// for watchers that wait for the reader, not for those that wait for their client.
constexpr std::chrono::seconds kLongestRetention{30};
constexpr std::size_t kMostRetainedViews = 256;

}  // namespace

/// Notices a compaction or a restored snapshot. committed() calls it first.
void Registry::note_store(const mvcc::View::Position& position, bool may_be_replaced) {
  const std::int64_t before = std::exchange(compacted_, position.compacted);
  if (is_ended_ || (before == compacted_ && !may_be_replaced)) return;
  auto view = machine_.view();
  if (std::exchange(database_, &view->database()) != &view->database()) {
    retained_.clear();  // a snapshot does not have what its sender has compacted
  } else if (before != compacted_) {
    auto postponed_merges = view->database().postpone_merges();
    retained_.push_back({{std::move(view), before}, std::move(postponed_merges), elapsed_});
  }
}

/// The oldest revision from which a watcher can resume.
std::int64_t Registry::oldest_revision() const {
  return retained_.empty() ? compacted_ : retained_.front().history.oldest;
}

/// Returns the retained view for `revision`, or null if the newest view holds all of that revision.
/// The newest view lacks the versions that the compacted revision itself superseded.
const Registry::Retained* Registry::retained_for(std::int64_t revision) const {
  const auto found =
      std::partition_point(retained_.begin(), retained_.end(), [&](const Retained& each) {
        return each.history.view->compacted() < revision;
      });
  return found == retained_.end() ? nullptr : &*found;
}

bool Registry::is_needed(const Retained& oldest) const {
  const std::int64_t last = oldest.history.view->compacted();
  for (const WatcherTable::Queue* queue : {&watchers_.behind(), &watchers_.reading()}) {
    if (!queue->empty() && queue->begin()->first <= last) return true;
  }
  if (elapsed_ - oldest.since >= kLongestRetention || retained_.size() > kMostRetainedViews)
    return false;
  const WatcherTable::Queue& waiting = watchers_.waiting();
  return std::any_of(waiting.begin(), waiting.lower_bound({last + 1, nullptr}), [&](auto& each) {
    StreamState& stream = each.second->stream;
    return !stream.room_due || elapsed_ < *stream.room_due;
  });
}

/// Releases the views that no watcher with a reading client needs, and cancels the watchers whose
/// history is gone.
void Registry::release_history() {
  while (!retained_.empty() && !is_needed(retained_.front()))
    retained_.pop_front();
  const std::int64_t oldest = oldest_revision();
  for (const WatcherTable::Queue* queue : {&watchers_.behind(), &watchers_.waiting()}) {
    while (!queue->empty() && queue->begin()->first < oldest)
      cancel_compacted(*queue->begin()->second);
  }
}

}  // namespace kvstore::watch
