// Tells the service manager what a slow start waits for.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "platform/service_manager.hpp"

namespace kvstore {

/// It has a thread, because reading the log blocks the event loop. A member without a leader makes
/// no progress, so it lets the unit's timeout run. Thread-safe.
class StartReports {
 public:
  static constexpr const char* kOpening =
      "STATUS=reading the data directory\nEXTEND_TIMEOUT_USEC=90000000";
  static constexpr const char* kLeaderless = "STATUS=waiting for a leader";
  static constexpr const char* kCatchingUp =
      "STATUS=catching up with the leader\nEXTEND_TIMEOUT_USEC=90000000";

  /// `address` is that of notify_service_manager(), and `log` must outlive this object.
  StartReports(const char* address, raftkit::LogSink& log) {
    if (address != nullptr)
      thread_ = std::jthread(
          [this, address, &log](const std::stop_token& stop) { report(stop, address, log); });
  }

  void set(const char* state) { state_ = state; }

 private:
  void report(const std::stop_token& stop, const char* address, raftkit::LogSink& log) const {
    std::mutex mutex;  // guards nothing, but the wait needs one
    std::unique_lock lock(mutex);
    std::condition_variable_any pause;
    bool has_reported = false;
    for (; !pause.wait_for(
             lock, stop, std::chrono::seconds(3), [&] { return stop.stop_requested(); });
         has_reported = true)
      platform::notify_service_manager(address, state_.load(), log);
    if (has_reported) platform::notify_service_manager(address, "STATUS=", log);
  }

  std::atomic<const char*> state_ = kOpening;
  std::jthread thread_;
};

}  // namespace kvstore
