// A log sink that remembers its latest lines.
#pragma once

#include <algorithm>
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

  /// Returns whether it is a warning, an error or an operator's command.
  [[nodiscard]] bool is_notable() const {
    return level > LogLevel::info || name == "control_command";
  }

  static auto fields(auto& self) {
    return std::tie(self.unix_milliseconds, self.level, self.name, self.text);
  }
};

/// Routine lines cannot push notable ones out, nor can one warning all others. It passes all lines
/// on to the application's sink. Thread-safe.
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
    const LoggedEvent event{static_cast<std::uint64_t>(now),
                            record.level,
                            std::string(record.event),
                            text.substr(0, max_text_bytes)};
    const std::lock_guard lock(mutex_);
    const auto keep_at_most = [this](std::size_t most, const auto& is_alike) {
      if (std::cmp_greater(std::ranges::count_if(events_, is_alike), most))
        events_.erase(std::ranges::find_if(events_, is_alike));
    };
    events_.push_back(event);
    keep_at_most(kCount / 3, [&](const LoggedEvent& each) { return each.name == event.name; });
    keep_at_most(kCount, [&](const auto& each) { return each.is_notable() == event.is_notable(); });
  }

  const std::shared_ptr<LogSink> next_;
  mutable std::mutex mutex_;  // guards events_
  std::deque<LoggedEvent> events_;
};

}  // namespace raftkit::control
