#include "hub/log_keeper.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::hub {

namespace {

constexpr std::uint64_t kWrittenPerMoved = 12;
constexpr std::size_t kMostPendingSnapshots = 64;
constexpr std::uint64_t kTimeoutsUntilOverdue = 3;
constexpr std::uint64_t kTimeoutsBetweenSnapshots = 10;

}  // namespace

void LogKeeper::earn(std::uint64_t bytes) {
  budget_ = std::min(budget_ + bytes / kWrittenPerMoved, options_.max_log_bytes / 10);
}

void LogKeeper::set_state(std::uint64_t log_bytes, bool is_full) {
  log_bytes_ = log_bytes;
  is_full_ = is_full;
  if (is_over()) return;
  asked_.clear();
  holders_.clear();
}

bool LogKeeper::take_survey() {
  if (is_surveying_ || !is_over() || now_ < next_survey_) return false;
  return is_surveying_ = true;
}

bool LogKeeper::is_overdue(GroupId group) const {
  const auto at = asked_.find(group);
  return at != asked_.end() &&
         now_ - at->second.first >= kTimeoutsUntilOverdue * options_.election_timeout_ticks;
}

/// Half of the budget is kept for the groups that are so small that all could be moved in one pass
/// over the log, and for those that have no other way. Otherwise a few busy groups would use it up,
/// and thousands of idle ones would have to take snapshots.
bool LogKeeper::can_afford(std::uint64_t bytes, std::size_t groups, bool is_urgent) const {
  const std::uint64_t most = options_.max_log_bytes / 10;
  const bool is_small = bytes <= most / std::max<std::size_t>(groups, 1);
  const std::uint64_t kept = is_small || is_urgent ? 0 : most / 2;
  return bytes <= options_.max_move_bytes && bytes + kept <= budget_;
}

bool LogKeeper::take_snapshot(GroupId group, Index keep_from, std::size_t& pending) {
  const auto at = asked_.find(group);
  const std::uint64_t pause = kTimeoutsBetweenSnapshots * options_.election_timeout_ticks;
  if (pending >= kMostPendingSnapshots || (at != asked_.end() && now_ - at->second.last < pause))
    return false;
  ++pending;
  asked_.try_emplace(group, Asked{now_, now_, keep_from}).first->second.last = now_;
  return true;
}

LogKeeper::Plan LogKeeper::plan(const std::vector<LogHolder>& oldest,
                                std::size_t groups,
                                bool can_move,
                                const std::function<bool(GroupId)>& is_running) {
  is_surveying_ = false;
  Plan plan;
  if (!is_over()) return plan;
  std::erase_if(asked_, [&](const auto& each) {
    // A group that has let go of one segment may hold the next one.
    const auto at = std::ranges::lower_bound(oldest, each.first, {}, &LogHolder::group);
    return at == oldest.end() || at->group != each.first || at->keep_from != each.second.keep_from;
  });
  auto pending = static_cast<std::size_t>(std::count_if(
      asked_.begin(), asked_.end(), [this](const auto& each) { return !is_overdue(each.first); }));
  std::vector<GroupId> holders;
  std::uint64_t moved = 0;
  for (const auto& [group, bytes, keep_from] : oldest) {
    const bool is_stuck = !is_running(group) || is_overdue(group);
    if (can_move && !is_full_ && can_afford(bytes, groups, is_stuck)) {
      if (moved + bytes > options_.max_move_bytes) continue;  // in the next write
      moved += bytes;
      budget_ -= bytes;
      plan.move.push_back(group);
      asked_.erase(group);
      continue;
    }
    if (is_stuck) holders.push_back(group);
    if (is_running(group) && take_snapshot(group, keep_from, pending)) plan.shrink.push_back(group);
  }
  plan.has_new_holders =
      !std::includes(holders_.begin(), holders_.end(), holders.begin(), holders.end());
  holders_ = std::move(holders);
  const bool is_blocked = !holders_.empty() && pending == 0;
  next_survey_ = now_ + (is_blocked ? options_.election_timeout_ticks : 1);
  if (!plan.move.empty()) hurry();
  return plan;
}

}  // namespace raftkit::hub
