// The log sink of one group.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "raftkit/log_sink.hpp"
#include "raftkit/types.hpp"

namespace raftkit::runtime {

/// On a host it adds the group to each line, and lowers `info` to `debug`: one restart of a host
/// would otherwise log several lines for each of thousands of groups. For a single Node, which has
/// no `group`, it changes nothing. Thread-safe.
class GroupLog final : public LogSink {
 public:
  GroupLog(LogSink& sink, std::optional<GroupId> group) : sink_(sink), group_(group) {}

  [[nodiscard]] bool enabled(LogLevel level) const override { return sink_.enabled(map(level)); }
  void write(const LogRecord& record) override {
    if (!group_) return sink_.write(record);
    std::vector<LogField> fields{{"group", std::to_string(group_->value)}};
    fields.insert(fields.end(), record.fields.begin(), record.fields.end());
    sink_.write({map(record.level), record.event, record.text, fields});
  }

 private:
  [[nodiscard]] LogLevel map(LogLevel level) const {
    return group_ && level == LogLevel::info ? LogLevel::debug : level;
  }

  LogSink& sink_;
  std::optional<GroupId> group_;
};

}  // namespace raftkit::runtime
