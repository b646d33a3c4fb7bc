// How large the store may become.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace kvstore {

/// Says of most writes at once that there is room for them, since measuring the store takes longer
/// than a write should: each time it was measured a part of the room that is left is allowed, and
/// that is smaller the closer the end is. What comes through other members, who measure for
/// themselves, has its place in the rest. Thread-safe.
class Quota {
 public:
  static constexpr std::uint64_t kNone = std::numeric_limits<std::uint64_t>::max();

  explicit Quota(std::uint64_t most_bytes = kNone) : most_bytes_(most_bytes) {}

  /// False: the store has to be measured.
  [[nodiscard]] bool admits(std::size_t bytes) {
    if (most_bytes_ == kNone) return true;
    const auto cost = static_cast<std::int64_t>(bytes);
    return allowance_.load() >= cost && allowance_.fetch_sub(cost) >= cost;
  }
  /// The store has `used_bytes` now. False: there is no room.
  [[nodiscard]] bool admits(std::size_t bytes, std::uint64_t used_bytes) {
    const bool fits = used_bytes + bytes < most_bytes_;
    const std::uint64_t left = fits ? most_bytes_ - used_bytes - bytes : 0;
    allowance_ = static_cast<std::int64_t>(left / kParts);
    if (fits) is_full_ = false;
    return fits;
  }
  /// Whether there was room since the last call.
  [[nodiscard]] bool is_newly_full() { return !is_full_.exchange(true); }
  [[nodiscard]] std::uint64_t most_bytes() const { return most_bytes_; }

 private:
  static constexpr std::uint64_t kParts = 8;

  const std::uint64_t most_bytes_;
  std::atomic<bool> is_full_ = false;
  std::atomic<std::int64_t> allowance_ = 0;  // to be written before it is measured again
};

}  // namespace kvstore
