// The disk-full state of the log.
#pragma once

#include <cstdint>
#include <utility>

namespace raftkit::driver {

/// While the disk is full, the driver retries the held writes periodically and takes a snapshot so
/// that the log can be compacted. Snapshots that free little are rate-limited, because some disks
/// alternate between full and not full.
///
/// Owner: driver.
class LogRoom {
 public:
  /// Records that the disk is full. Returns false if that was already known.
  [[nodiscard]] bool ran_out() { return std::exchange(state_, State::none) == State::some; }
  void is_back() { state_ = State::some; }
  [[nodiscard]] bool is_full() const { return state_ != State::some; }

  /// Returns whether to retry the held writes now. Returns false while a retry is in progress.
  [[nodiscard]] bool take_attempt() {
    if (state_ != State::none) return false;
    state_ = State::tried;
    return true;
  }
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
  enum class State : std::uint8_t { some, none, tried };
  static constexpr std::uint64_t kTicksBetweenSnapshots = 600;

  State state_ = State::some;
  std::uint64_t next_snapshot_ = 0;  // in ticks
  std::uint64_t spared_ = 0;
  std::uint64_t spared_until_ = 0;  // in ticks
};

}  // namespace raftkit::driver
