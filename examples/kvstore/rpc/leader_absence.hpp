// A timer for how long this member has been without a leader.
#pragma once

#include <atomic>
#include <chrono>

namespace kvstore {

/// Distinguishes an election, which clients need not notice, from a partition that isolates this
/// member. Thread-safe.
class LeaderAbsence {
 public:
  using Clock = std::chrono::steady_clock;

  /// To be called for each change of leader.
  void set(bool has_leader, Clock::time_point now) {
    if (has_leader) {
      since_ = Clock::time_point::max();
    } else if (since_.load() == Clock::time_point::max()) {
      since_ = now;
    }
  }
  /// Whether the member has had no leader for `time`. Also true if it has had none since it
  /// started.
  [[nodiscard]] bool has_lasted(Clock::duration time, Clock::time_point now) const {
    return since_.load() <= now - time;
  }

 private:
  std::atomic<Clock::time_point> since_ = Clock::time_point::min();
};

}  // namespace kvstore
