// A buffer of the events that are committed while a history read is running.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "mvcc/observer.hpp"

namespace kvstore::watch {

/// Calls `visit(std::int64_t revision, std::span<const mvcc::Event>)` for each revision in
/// `events`.
template <class Visit>
void for_each_revision(const mvcc::Events& events, const Visit& visit) {
  for (auto first = events.begin(); first != events.end();) {
    const std::int64_t revision = first->revision();
    const auto end = std::find_if(
        first, events.end(), [&](const mvcc::Event& each) { return each.revision() != revision; });
    visit(revision, std::span<const mvcc::Event>(first, end));
    first = end;
  }
}

/// Covers the revisions between the end of a history read and the position of the live watchers.
/// Without it, a lagging watcher would never catch up with a busy writer. Owner: the holder of the
/// registry's mutex.
class RecentEvents {
 public:
  /// Empties the buffer. `revision` is the first revision that it will hold.
  void begin_at(std::int64_t revision) {
    begin_ = revision;
    batches_.clear();
    bytes_ = 0;
  }
  /// Adds the events of a commit whose newest revision is `last`. Events before begin() are
  /// ignored. Above kMaxBytes the buffer empties itself and starts again after `last`.
  void add(mvcc::Events events, std::int64_t last) {
    for (const mvcc::Event& each : events) {
      bytes_ +=
          sizeof(each) + each.now.value.size() + (each.previous ? each.previous->value.size() : 0);
    }
    batches_.push_back(std::move(events));
    if (bytes_ > kMaxBytes) begin_at(last + 1);
  }

  /// The buffer holds all events from this revision on.
  [[nodiscard]] std::int64_t begin() const { return begin_; }
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const mvcc::Events& each : batches_) {
      for_each_revision(each, [&](std::int64_t revision, std::span<const mvcc::Event> events) {
        if (revision >= begin_) visit(revision, events);
      });
    }
  }

 private:
  static constexpr std::size_t kMaxBytes = std::size_t{4} << 20;

  std::int64_t begin_ = 0;
  std::vector<mvcc::Events> batches_;
  std::size_t bytes_ = 0;
};

}  // namespace kvstore::watch
