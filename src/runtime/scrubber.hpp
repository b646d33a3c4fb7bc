// The periodic checks of an engine, and the pace of all reading for checks.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "raftkit/node.hpp"

#include "driver/repair/repair_budget.hpp"

namespace raftkit::runtime {

class Engine;

/// Each tick allows one step: of a group's scan if one is waiting, and otherwise of the round. A
/// round reads the log, and then gives each group its turn.
///
/// Damage in the log is repaired by leaving it behind: all groups take snapshots and drop their
/// entries, until the log no longer needs the damaged part. (R7)
///
/// Owner: the engine's strand.
class Scrubber {
 public:
  Scrubber(Engine& engine, const HealthOptions& options, std::chrono::milliseconds tick);

  void tick();
  /// A read of the log has met damage. The group fails with it if the log cannot find and repair
  /// that.
  void suspect_log(GroupId group, const Error& damage);
  /// Calls StateChecks::step() when the rate allows it.
  void request_step(GroupId group) { steps_.push_back(group); }

 private:
  enum class Phase : std::uint8_t {
    resting,
    reading_log,
    awaiting_disk,
    checking_groups,
    shrinking_logs
  };

  void read_log();
  void on_log_read(const Result<bool>& has_more);
  [[nodiscard]] bool on_log_damaged(const Error& damage);
  void visit_groups();

  Engine& engine_;
  std::uint64_t interval_ticks_;  // 0: there are no rounds
  std::size_t step_bytes_;
  driver::RepairBudget budget_;
  std::deque<GroupId> steps_;
  Phase phase_ = Phase::resting;
  std::uint64_t rest_ticks_ = interval_ticks_;
  std::vector<GroupId> unvisited_;
  std::uint64_t retry_ticks_ = 0;  // the pause between the attempts; 0 unless the log is damaged
  std::optional<std::pair<GroupId, Error>> suspicion_;
  Result<void> may_go_on_;  // after the log's present repair
};

}  // namespace raftkit::runtime
