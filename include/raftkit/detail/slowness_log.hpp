// A rate-limited logger for slow operations.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/log_sink.hpp"

namespace raftkit {

/// A logger that warns of slow operations. Logs at most one line per second, so that logging does
/// not make a slow operation slower. Owner: one thread at a time.
class SlownessLog {
 public:
  /// Makes a logger that writes to `log` about operations that take longer than `limit`.
  SlownessLog(std::shared_ptr<LogSink> log, std::chrono::nanoseconds limit)
      : log_(std::move(log)), limit_(limit) {}

  /// Logs "WHAT took too long" if `took` exceeds the limit.
  void report(std::string_view event, const std::string& what, std::chrono::nanoseconds took) {
    if (took <= limit_) return;
    const auto now = std::chrono::steady_clock::now();
    if (now < next_) {
      ++left_out_;
      return;
    }
    next_ = now + std::chrono::seconds(1);
    log_->log(LogLevel::warn,
              event,
              what + " took too long",
              {{"took", in_milliseconds(took)},
               {"limit", in_milliseconds(limit_)},
               {"left_out", std::to_string(std::exchange(left_out_, 0))}});
  }

 private:
  static std::string in_milliseconds(std::chrono::nanoseconds time) {
    return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(time).count()) +
           " ms";
  }

  std::shared_ptr<LogSink> log_;
  std::chrono::nanoseconds limit_;
  std::chrono::steady_clock::time_point next_;
  std::size_t left_out_ = 0;  // since the last line
};

}  // namespace raftkit
