// The schedule of automatic compaction, which follows etcd's compactor.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

namespace kvstore {

/// The amount of history to keep. If both fields are 0, all history is kept.
struct Retention {
  std::chrono::nanoseconds time{0};
  std::int64_t revisions = 0;
};

/// Reads --auto-compaction-mode and --auto-compaction-retention. Errors: invalid_option.
[[nodiscard]] raftkit::Result<Retention> parse_retention(const std::string& mode,
                                                         const std::string& given);

/// Every member runs a plan, so that it knows where to compact when it becomes the leader. Owner:
/// one thread at a time.
class CompactionPlan {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Moment {
    Time time;
    std::int64_t revision = 0;  ///< The current revision.
    bool is_leader = false;
  };

  CompactionPlan() = default;
  CompactionPlan(const CompactionPlan&) = delete;
  CompactionPlan& operator=(const CompactionPlan&) = delete;
  CompactionPlan(CompactionPlan&&) = delete;
  CompactionPlan& operator=(CompactionPlan&&) = delete;
  virtual ~CompactionPlan() = default;

  /// The longest delay between two calls of next().
  [[nodiscard]] virtual std::chrono::nanoseconds interval() const = 0;
  /// Returns the revision at which to compact now, if any.
  [[nodiscard]] virtual std::optional<std::int64_t> next(const Moment& now) = 0;
  /// Reports that the compaction that next() returned last has succeeded. Without this call, next()
  /// soon returns a revision again.
  virtual void on_compacted(Time now) = 0;
  /// Returns what the plan needs to continue after a restart, which may be nothing.
  [[nodiscard]] virtual std::string save(Time /*now*/) const { return {}; }
};

/// Returns null if `retention` keeps all history. `saved` comes from CompactionPlan::save(), and is
/// ignored if it is damaged.
[[nodiscard]] std::unique_ptr<CompactionPlan> make_compaction_plan(
    const Retention& retention, const CompactionPlan::Moment& start, std::string_view saved = {});

}  // namespace kvstore
