// How much history is kept, and when the rest goes: as etcd's compactor has it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/result.hpp"

namespace kvstore {

/// What is kept; both 0: everything.
struct Retention {
  std::chrono::nanoseconds time{0};
  std::int64_t revisions = 0;
};

/// Reads --auto-compaction-mode and --auto-compaction-retention. Errors: invalid_option.
[[nodiscard]] raftkit::Result<Retention> parse_retention(const std::string& mode,
                                                         const std::string& text);

/// Every member has one, so that each knows what to do when it leads. Owner: one thread at a time.
class CompactionPlan {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Moment {
    Time time;
    std::int64_t revision = 0;  ///< the newest
    bool is_leader = false;
  };

  CompactionPlan() = default;
  CompactionPlan(const CompactionPlan&) = delete;
  CompactionPlan& operator=(const CompactionPlan&) = delete;
  CompactionPlan(CompactionPlan&&) = delete;
  CompactionPlan& operator=(CompactionPlan&&) = delete;
  virtual ~CompactionPlan() = default;

  /// From the start to the first call of next(), and from each to the following one.
  [[nodiscard]] virtual std::chrono::nanoseconds interval() const = 0;
  /// Where to compact now, if at all.
  [[nodiscard]] virtual std::optional<std::int64_t> next(const Moment& now) = 0;
  /// What next() said last has been done. Otherwise next() soon says something again.
  virtual void on_compacted(Time now) = 0;
};

/// Null: everything is kept.
[[nodiscard]] std::unique_ptr<CompactionPlan> make_compaction_plan(
    const Retention& retention, const CompactionPlan::Moment& start);

}  // namespace kvstore
