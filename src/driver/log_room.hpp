// The disk-full state of the log.
#pragma once

#include <cstdint>
#include <utility>

namespace raftkit::driver {

/// While the disk is full, the driver takes a snapshot so that the log can be compacted. Snapshots
/// that free little are rate-limited, because some disks alternate between full and not full.
///
/// Owner: driver.
class LogRoom {
 public:
  /// Records that the disk is full. Returns false if that was already known.
  [[nodiscard]] bool ran_out() { return !std::exchange(is_full_, true); }
  void is_back() { is_full_ = false; }
  [[nodiscard]] bool is_full() const { return is_full_; }

  /// Returns whether to keep the log from `index` on for a follower, which gets a few election
  /// timeouts to advance.
  [[nodiscard]] bool may_spare(std::uint64_t index, std::uint64_t now, std::uint64_t timeout) {
    constexpr std::uint64_t timeouts = 3;
    if (std::exchange(spared_, index) != index) spared_until_ = now + timeouts * timeout;
    return now < spared_until_;
  }
  /// Returns whether to take a snapshot now, which would free `bytes` of the log.
  [[nodiscard]] bool take_snapshot(std::uint64_t now, std::uint64_t bytes) {
    constexpr std::uint64_t worthwhile_bytes = std::uint64_t{1} << 20;
    if (now < next_snapshot_ && bytes < worthwhile_bytes) return false;
    next_snapshot_ = now + kTicksBetweenSnapshots;
    return true;
  }

 private:
  static constexpr std::uint64_t kTicksBetweenSnapshots = 600;

  bool is_full_ = false;
  std::uint64_t next_snapshot_ = 0;  // in ticks
  std::uint64_t spared_ = 0;
  std::uint64_t spared_until_ = 0;  // in ticks
};

}  // namespace raftkit::driver
