// A log sink that remembers its latest lines.
#pragma once

#include <chrono>
#include <deque>
#include <mutex>
#include <tuple>
#include <utility>
#include <vector>

#include "raftkit/log_sink.hpp"

namespace raftkit::control {

struct LoggedEvent {
  std::uint64_t unix_milliseconds = 0;
  LogLevel level = LogLevel::info;
  std::string name;
  std::string text;

  static auto fields(auto& self) {
    return std::tie(self.unix_milliseconds, self.level, self.name, self.text);
  }
};

/// It passes all lines on to the application's sink. Thread-safe.
class RecentEvents final : public LogSink {
 public:
  static constexpr std::size_t kCount = 50;

  explicit RecentEvents(std::shared_ptr<LogSink> next) : next_(std::move(next)) {}

  [[nodiscard]] bool enabled(LogLevel level) const override {
    return level > LogLevel::debug || next_->enabled(level);
  }
  void write(const LogRecord& record) override {
    if (record.level > LogLevel::debug) keep(record);
    if (next_->enabled(record.level)) next_->write(record);
  }
  [[nodiscard]] std::vector<LoggedEvent> all() const {
    const std::lock_guard lock(mutex_);
    return {events_.begin(), events_.end()};
  }

 private:
  void keep(const LogRecord& record) {
    constexpr std::size_t max_text_bytes = 1'000;
    std::string text(record.text);
    for (const LogField& field : record.fields)
      text.append(" ").append(field.key).append("=").append(field.value);
    const auto now =
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    const std::lock_guard lock(mutex_);
    if (events_.size() == kCount) events_.pop_front();
    events_.push_back({static_cast<std::uint64_t>(now),
                       record.level,
                       std::string(record.event),
                       text.substr(0, max_text_bytes)});
  }

  const std::shared_ptr<LogSink> next_;
  mutable std::mutex mutex_;  // guards events_
  std::deque<LoggedEvent> events_;
};

}  // namespace raftkit::control
