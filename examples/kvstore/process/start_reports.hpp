// Tells the service manager what a slow start waits for.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "platform/process_usage.hpp"
#include "platform/service_manager.hpp"

namespace kvstore {

/// It has a thread, because reading the log blocks the event loop. It extends the unit's timeout
/// only while the start makes progress, which it measures by the bytes that the process reads and
/// writes. Thread-safe.
class StartReports {
 public:
  struct State {
    const char* text;
    bool may_progress;
  };
  static constexpr State kOpening = {"STATUS=reading the data directory", true};
  static constexpr State kLeaderless = {"STATUS=waiting for a leader", false};
  static constexpr State kCatchingUp = {"STATUS=catching up with the leader", true};
  /// The member may still write its log, although it applies nothing.
  static constexpr State kStalled = {"STATUS=waiting for the disk", false};

  /// Returns the report for an interval in which the process has read and written `bytes`.
  [[nodiscard]] static std::string report_of(const State& state, std::uint64_t bytes) {
    constexpr std::uint64_t idle_bytes = 16 << 10;
    return std::string(state.text) +
           (state.may_progress && bytes > idle_bytes ? "\nEXTEND_TIMEOUT_USEC=30000000" : "");
  }

  /// `address` is that of notify_service_manager(), and `log` must outlive this object.
  StartReports(const char* address, raftkit::LogSink& log) {
    if (address != nullptr)
      thread_ = std::jthread(
          [this, address, &log](const std::stop_token& stop) { report(stop, address, log); });
  }

  /// `state` is one of the constants.
  void set(const State& state) { state_ = &state; }

 private:
  void report(const std::stop_token& stop, const char* address, raftkit::LogSink& log) const {
    std::mutex mutex;  // guards nothing, but the wait needs one
    std::unique_lock lock(mutex);
    std::condition_variable_any pause;
    bool has_reported = false;
    std::uint64_t bytes = platform::transferred_bytes();
    for (; !pause.wait_for(
             lock, stop, std::chrono::seconds(3), [&] { return stop.stop_requested(); });
         has_reported = true) {
      const std::uint64_t before = std::exchange(bytes, platform::transferred_bytes());
      platform::notify_service_manager(
          address, report_of(*state_, bytes - std::min(bytes, before)), log);
    }
    if (has_reported) platform::notify_service_manager(address, "STATUS=", log);
  }

  std::atomic<const State*> state_ = &kOpening;
  std::jthread thread_;
};

}  // namespace kvstore
