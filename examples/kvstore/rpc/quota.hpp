// The storage quota (--quota-backend-bytes).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <mutex>
#include <vector>

namespace kvstore {

/// Admits most writes without measuring the store, because measuring takes longer than a write
/// should. Each measurement allows a fraction of the remaining space to be written, so the
/// allowance shrinks as the store nears the quota. The rest of the space covers writes through
/// other members, which measure for themselves. Thread-safe.
class Quota {
 public:
  static constexpr std::uint64_t kNone = std::numeric_limits<std::uint64_t>::max();

  explicit Quota(std::uint64_t most_bytes = kNone) : most_bytes_(most_bytes) {}

  /// Returns false if the store must be measured first.
  [[nodiscard]] bool admits(std::size_t bytes) {
    if (most_bytes_ == kNone) return true;
    const auto cost = static_cast<std::int64_t>(bytes);
    return allowance_.load() >= cost && allowance_.fetch_sub(cost) >= cost;
  }
  /// Records that the store now uses `used_bytes`. Returns false if `bytes` more do not fit.
  [[nodiscard]] bool admits(std::size_t bytes, std::uint64_t used_bytes) {
    const bool fits = used_bytes + bytes < most_bytes_;
    const std::uint64_t left = fits ? most_bytes_ - used_bytes - bytes : 0;
    allowance_ = static_cast<std::int64_t>(left / kParts);
    if (fits) is_full_ = false;
    return fits;
  }
  /// Returns true on the first call since the store last had space.
  [[nodiscard]] bool is_newly_full() { return !is_full_.exchange(true); }
  [[nodiscard]] std::uint64_t most_bytes() const { return most_bytes_; }

  /// The IDs of the members whose full disks keep this member from taking puts. DiskGuard sets
  /// them.
  [[nodiscard]] std::vector<std::uint64_t> full_disks() const {
    const std::lock_guard lock(mutex_);
    return full_disks_;
  }
  void set_full_disks(std::vector<std::uint64_t> members) {
    const std::lock_guard lock(mutex_);
    full_disks_ = std::move(members);
  }

 private:
  static constexpr std::uint64_t kParts = 8;

  const std::uint64_t most_bytes_;
  std::atomic<bool> is_full_ = false;
  // Bytes that may be written before the next measurement.
  std::atomic<std::int64_t> allowance_ = 0;
  mutable std::mutex mutex_;  // guards full_disks_
  std::vector<std::uint64_t> full_disks_;
};

}  // namespace kvstore
