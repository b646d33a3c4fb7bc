// The keep-alive messages for systemd's watchdog (WatchdogSec).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <unistd.h>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "platform/service_manager.hpp"

namespace kvstore {

/// It sends from the event loop, so that systemd restarts a member whose loop hangs. Owner: the
/// thread that runs `io`.
class Watchdog {
 public:
  /// `log` must outlive this object.
  Watchdog(boost::asio::io_context& io, raftkit::LogSink& log) : timer_(io), log_(log) {}

  /// Call it after READY=1. An earlier message would begin the timeout during a slow start.
  void start() {
    const std::int64_t watched = number_in("WATCHDOG_PID");
    if (watched != 0 && watched != ::getpid()) return;
    interval_ = std::chrono::microseconds(number_in("WATCHDOG_USEC") / 2);
    send();
  }

  void stop() { interval_ = {}; }

 private:
  // NOLINTBEGIN(concurrency-mt-unsafe): nothing in kvstore changes the environment
  static std::int64_t number_in(const char* variable) {
    const char* const text = std::getenv(variable);
    return text == nullptr ? 0 : std::strtoll(text, nullptr, 10);
  }

  void send() {
    if (interval_.count() <= 0) return;
    platform::notify_service_manager(std::getenv("NOTIFY_SOCKET"), "WATCHDOG=1", log_);
    timer_.expires_after(std::min<std::chrono::microseconds>(interval_, std::chrono::minutes(1)));
    timer_.async_wait([this](boost::system::error_code cancelled) {
      if (!cancelled) send();
    });
  }
  // NOLINTEND(concurrency-mt-unsafe)

  boost::asio::steady_timer timer_;
  raftkit::LogSink& log_;
  std::chrono::microseconds interval_{};
};

}  // namespace kvstore
