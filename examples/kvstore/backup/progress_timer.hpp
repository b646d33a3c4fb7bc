// A timer that spaces the progress lines of long work.
#pragma once

#include <chrono>

namespace kvstore::backup {

/// Owner: one thread at a time.
class ProgressTimer {
 public:
  /// Returns true once every 5 seconds.
  [[nodiscard]] bool take_turn() {
    const auto now = std::chrono::steady_clock::now();
    if (now - last_ < std::chrono::seconds(5)) return false;
    last_ = now;
    return true;
  }

 private:
  std::chrono::steady_clock::time_point last_ = std::chrono::steady_clock::now();
};

}  // namespace kvstore::backup
