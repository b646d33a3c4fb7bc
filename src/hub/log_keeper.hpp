// The policy that keeps a shared log within its limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "raftkit/shared_log.hpp"

#include "hub/options.hpp"

namespace raftkit::hub {

/// A log is freed from its oldest part on, so one idle group could keep all of it. While the log is
/// above its limit, each group with entries in the oldest part either has them moved to the end, or
/// takes a snapshot and drops them. Each host does that for itself.
///
/// Moving frees nothing if most of the log is live. Moves are therefore paid from a budget, which
/// the groups' own writes fill, and never exceed a tenth of those.
///
/// Owner: hub.
class LogKeeper {
 public:
  explicit LogKeeper(const HubOptions& options)
      : options_(options), budget_(options.max_log_bytes / 20) {}

  /// The groups have written so many bytes.
  void earn(std::uint64_t bytes);
  /// Updates the size of the log, and whether its disk is full.
  void set_state(std::uint64_t log_bytes, bool is_full);
  void tick() { ++now_; }
  /// Something may have been freed, so the next survey need not wait.
  void hurry() { next_survey_ = now_; }
  /// Returns whether to ask for SharedLog::oldest() now. Its result must be given to plan().
  [[nodiscard]] bool take_survey();

  struct Plan {
    std::vector<GroupId> move;
    std::vector<GroupId> shrink;  ///< see driver::LogRetention::drop_before()
    bool has_new_holders = false;
  };
  /// `groups` is the number of groups in the log. With `can_move` false, nothing is moved.
  [[nodiscard]] Plan plan(const std::vector<LogHolder>& oldest,
                          std::size_t groups,
                          bool can_move,
                          const std::function<bool(GroupId)>& is_running);

  [[nodiscard]] std::uint64_t log_bytes() const { return log_bytes_; }
  /// Returns the groups that keep the log above its limit, and for which nothing can be done.
  [[nodiscard]] const std::vector<GroupId>& holders() const { return holders_; }

 private:
  /// When a group that is still in the oldest part was asked for a snapshot.
  struct Asked {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    Index keep_from;
  };

  [[nodiscard]] bool is_over() const { return is_full_ || log_bytes_ > options_.max_log_bytes; }
  [[nodiscard]] bool is_overdue(GroupId group) const;
  [[nodiscard]] bool can_afford(std::uint64_t bytes, std::size_t groups, bool is_urgent) const;
  /// Returns whether to ask the group for a snapshot now. `pending` counts those under way.
  [[nodiscard]] bool take_snapshot(GroupId group, Index keep_from, std::size_t& pending);

  const HubOptions& options_;
  std::uint64_t now_ = 0;  // in ticks
  std::uint64_t log_bytes_ = 0;
  bool is_full_ = false;
  std::uint64_t budget_;
  bool is_surveying_ = false;
  std::uint64_t next_survey_ = 0;
  std::map<GroupId, Asked> asked_;
  std::vector<GroupId> holders_;
};

}  // namespace raftkit::hub
