// The latest counts of keys at old revisions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// Each page of a list counts the rest of the list's range. With the count of the page before, it
/// only has to subtract that page. Thread-safe.
class RecentCounts {
 public:
  struct Count {
    std::int64_t revision = 0;
    std::string begin;
    std::optional<std::string> end;
    std::int64_t keys = 0;
  };

  /// Returns the count of the smallest range that ends with `range` and includes it.
  [[nodiscard]] std::optional<Count> find(const KeyRange& range, std::int64_t revision) const {
    const std::lock_guard lock(mutex_);
    const Count* best = nullptr;
    for (const Count& each : counts_) {
      if (each.revision == revision && each.end == range.end && each.begin <= range.begin &&
          (best == nullptr || each.begin > best->begin))
        best = &each;
    }
    return best == nullptr ? std::nullopt : std::optional(*best);
  }

  void add(const KeyRange& range, std::int64_t revision, std::int64_t keys) {
    constexpr std::size_t most_counts = 64;
    constexpr std::size_t most_key_bytes = 2048;
    if (range.begin.size() + range.end.value_or("").size() > most_key_bytes) return;
    Count count = {revision, std::string(range.begin), std::optional<std::string>(range.end), keys};
    const std::lock_guard lock(mutex_);
    counts_.push_back(std::move(count));
    if (counts_.size() > most_counts) counts_.pop_front();
  }

 private:
  mutable std::mutex mutex_;  // guards counts_
  std::deque<Count> counts_;
};

}  // namespace kvstore::mvcc
