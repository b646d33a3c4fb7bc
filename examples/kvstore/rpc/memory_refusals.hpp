// The log line and the counter for work that a member refuses because it lacks memory.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "raftkit/log_sink.hpp"

namespace kvstore {

/// Counts every refusal, and logs one in ten seconds. Thread-safe.
class MemoryRefusals {
 public:
  void add(raftkit::LogSink& log, std::string_view what) {
    const std::uint64_t total = ++count_;
    const auto now = std::chrono::steady_clock::now();
    auto due = next_line_.load();
    if (now < due || !next_line_.compare_exchange_strong(due, now + std::chrono::seconds(10)))
      return;
    log.log(
        raftkit::LogLevel::warn,
        "memory_refused",
        "this member has refused work for lack of memory; if that lasts, raise its memory limit "
        "and restart it",
        {{"work", std::string(what)}, {"total", std::to_string(total)}});
  }
  [[nodiscard]] std::uint64_t count() const { return count_; }

 private:
  std::atomic<std::uint64_t> count_ = 0;
  std::atomic<std::chrono::steady_clock::time_point> next_line_ = {};
};

}  // namespace kvstore
