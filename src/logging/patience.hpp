// How long a caller may wait for a log output.
#pragma once

#include <algorithm>
#include <chrono>

namespace raftkit::logging {

/// Allows waits of up to 50 ms, which is short beside an election timeout. Together they take at
/// most a twentieth of the time.
///
/// Owner: one thread at a time.
class Patience {
 public:
  /// Calls `wait` with its time limit, which may be zero, and returns its result.
  template <class Wait>
  bool spend(const Wait& wait) {
    using std::chrono::milliseconds;
    constexpr milliseconds longest_wait{50};
    constexpr int time_per_wait = 20;
    const auto begin = Clock::now();
    paid_until_ = std::clamp(paid_until_, begin - time_per_wait * longest_wait, begin);
    const bool result =
        wait(std::chrono::floor<milliseconds>((begin - paid_until_) / time_per_wait));
    paid_until_ += time_per_wait * (Clock::now() - begin);
    return result;
  }

 private:
  using Clock = std::chrono::steady_clock;

  Clock::time_point paid_until_;  // the waits so far have used up the allowance until then
};

}  // namespace raftkit::logging
