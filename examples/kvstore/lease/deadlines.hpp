// A min-heap of lease deadlines.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace kvstore::lease {

using Clock = std::chrono::steady_clock;

struct Deadline {
  Clock::time_point at;
  std::int64_t id = 0;
};

/// The heap is updated lazily. It notices that a deadline was postponed or removed only when that
/// deadline reaches the top, so a renewal costs it nothing. A deadline that moves earlier must be
/// added again. Owner: one thread at a time.
class Deadlines {
 public:
  /// Returns the current deadline of `id`, or nothing if it has none.
  using Due = std::function<std::optional<Clock::time_point>(std::int64_t id)>;

  /// Replaces all deadlines.
  void assign(std::vector<Deadline> deadlines);
  /// Adds a deadline. It supersedes a later deadline with the same ID.
  void add(const Deadline& deadline);
  /// The number of entries, including stale ones that have not reached the top yet.
  [[nodiscard]] std::size_t size() const { return heap_.size(); }

  [[nodiscard]] std::optional<Deadline> first(const Due& due);
  /// Removes the deadline that first() has returned.
  void pop();

 private:
  std::vector<Deadline> heap_;
};

}  // namespace kvstore::lease
