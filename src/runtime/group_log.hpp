// The log lines of one group.
#pragma once

#include <chrono>
#include <optional>

#include "raftkit/node.hpp"

#include "driver/log/log_retention.hpp"

namespace raftkit::runtime {

/// On a host it adds the group to each line, and lowers `info` to `debug`: one restart of a host
/// would otherwise log several lines for each of thousands of groups. For a single Node, which has
/// no `group`, it changes nothing. Thread-safe.
class GroupLog final : public LogSink {
 public:
  GroupLog(LogSink& sink, std::optional<GroupId> group) : sink_(sink), group_(group) {}

  [[nodiscard]] bool enabled(LogLevel level) const override { return sink_.enabled(map(level)); }
  void write(const LogRecord& record) override;

  void write_event(const Event& event);
  void write_refused_candidate(NodeId candidate);
  void write_stall(const driver::StallReport& report, std::chrono::milliseconds tick);
  void write_health(const driver::HealthReport& report);
  void write_reliance(const NodeStatus& now);
  void write_failed_save(const SnapshotMeta& snapshot,
                         const Error& error,
                         const driver::LogRetention& retention);

 private:
  void write_verdict(const driver::HealthReport& report);
  void write_about_peer(const driver::HealthReport& report);
  [[nodiscard]] LogLevel map(LogLevel level) const {
    return group_ && level == LogLevel::info ? LogLevel::debug : level;
  }
  /// The loss of a site concerns all groups of a host at once, and a metric shows it.
  [[nodiscard]] LogLevel level_of_lost_site() const {
    return group_ ? LogLevel::debug : LogLevel::warn;
  }

  LogSink& sink_;
  std::optional<GroupId> group_;
};

}  // namespace raftkit::runtime
