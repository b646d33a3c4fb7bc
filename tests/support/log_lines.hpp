// A log sink that keeps what was logged.
#pragma once

#include <algorithm>
#include <iterator>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/log_sink.hpp"

namespace raftkit::test {

/// Keeps the lines from the level `lowest` on. Thread-safe.
class Lines final : public LogSink {
 public:
  struct Line {
    LogLevel level;
    std::string event;
    std::string text;
    std::vector<std::pair<std::string, std::string>> fields;

    /// Returns "event: text".
    [[nodiscard]] std::string head() const { return event + ": " + text; }
    /// Returns " key=value" for each field.
    [[nodiscard]] std::string tail() const {
      std::string all;
      for (const auto& [key, value] : fields)
        all.append(" ").append(key).append("=").append(value);
      return all;
    }
  };

  explicit Lines(LogLevel lowest = LogLevel::debug) : lowest_(lowest) {}

  [[nodiscard]] bool enabled(LogLevel level) const override { return level >= lowest_; }
  void write(const LogRecord& record) override {
    Line line{record.level, std::string(record.event), std::string(record.text), {}};
    for (const auto& [key, value] : record.fields)
      line.fields.emplace_back(key, value);
    const std::lock_guard lock(mutex_);
    lines_.push_back(std::move(line));
  }

  [[nodiscard]] std::vector<Line> all() const {
    return select([](const Line&) { return true; });
  }
  [[nodiscard]] std::vector<Line> of(const std::string& event) const {
    return select([&](const Line& line) { return line.event == event; });
  }
  [[nodiscard]] bool has(const std::string& event) const { return !of(event).empty(); }
  /// Returns the level of the event's last line.
  [[nodiscard]] std::optional<LogLevel> level_of(const std::string& event) const {
    const std::vector<Line> found = of(event);
    return found.empty() ? std::nullopt : std::optional(found.back().level);
  }
  /// Returns whether a line has this head.
  [[nodiscard]] bool contain(const std::string& head) const {
    return !select([&](const Line& line) { return line.head() == head; }).empty();
  }
  /// Returns whether the head of a line contains `part`.
  [[nodiscard]] bool mention(const std::string& part) const {
    const auto has_part = [&](const Line& line) {
      return line.head().find(part) != std::string::npos;
    };
    return !select(has_part).empty();
  }
  /// Returns the number of different heads.
  [[nodiscard]] std::size_t size() const {
    std::set<std::string> heads;
    for (const Line& line : all())
      heads.insert(line.head());
    return heads.size();
  }

 private:
  template <class Predicate>
  [[nodiscard]] std::vector<Line> select(const Predicate& is_wanted) const {
    const std::lock_guard lock(mutex_);
    std::vector<Line> found;
    std::ranges::copy_if(lines_, std::back_inserter(found), is_wanted);
    return found;
  }

  LogLevel lowest_;
  mutable std::mutex mutex_;  // guards lines_
  std::vector<Line> lines_;
};

}  // namespace raftkit::test
