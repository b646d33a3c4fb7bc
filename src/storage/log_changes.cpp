#include "storage/log_changes.hpp"

#include <string>

#include "storage/log_shape.hpp"

namespace raftkit::storage {

Result<void> LogChanges::begin(const NewReplica& replica) {
  const GroupId group = replica.first.group;
  if (replica.member == NodeId{0})
    return Error(Errc::invalid_argument,
                 "a replica of group " + to_hex(group.value) + " needs a member ID other than 0");
  if (latest(group) != nullptr)
    return Error(Errc::already_exists,
                 "the log already holds group " + to_hex(group.value) + ": erase it first");
  if (erased_.contains({group, replica.member}))
    return Error(Errc::already_exists,
                 "member " + to_hex(replica.member.value) + " of group " + to_hex(group.value) +
                     " was erased: add the host to the group again, under a new member ID");
  LoadedLog log = empty_log();
  if (auto applied = apply(log, replica.first); !applied) return applied;
  logs_.emplace(group, std::move(log));
  return {};
}

Result<void> LogChanges::add(const PersistBatch& batch) {
  auto log = copy_of(batch.group);
  if (!log) return std::move(log).error();
  if (auto applied = apply(*log, batch); !applied) return applied;
  logs_.insert_or_assign(batch.group, *std::move(log));
  return {};
}

Result<bool> LogChanges::compact(const LogCompaction& compaction) {
  auto log = copy_of(compaction.group);
  if (!log) return std::move(log).error();
  auto is_newer = storage::compact(*log, compaction.snapshot, compaction.keep_from);
  if (is_newer && *is_newer) logs_.insert_or_assign(compaction.group, *std::move(log));
  return is_newer;
}

const LoadedLog* LogChanges::latest(GroupId group) const {
  const auto changed = logs_.find(group);
  return changed == logs_.end() ? find_(group) : &changed->second;
}

Result<LoadedLog> LogChanges::copy_of(GroupId group) const {
  if (const LoadedLog* log = latest(group); log != nullptr) return *log;
  // A late write of an erased replica would bring its group back, without a member ID.
  const auto tombstone = erased_.lower_bound({group, NodeId{0}});
  if (tombstone != erased_.end() && tombstone->group == group)
    return Error(Errc::invalid_argument,
                 "group " + to_hex(group.value) + " was erased: begin a new replica of it first");
  return empty_log();
}

std::vector<GroupId> SkippedGroups::select(std::span<const PersistBatch> batches,
                                           const Take& take) const {
  std::set<GroupId> skipped;
  for (const PersistBatch& batch : batches) {
    if (skipped.contains(batch.group)) continue;
    if (contains(batch.group) || (!is_empty(batch) && !take(batch))) skipped.insert(batch.group);
  }
  return {skipped.begin(), skipped.end()};
}

void SkippedGroups::add(std::span<const GroupId> groups) {
  const std::lock_guard lock(mutex_);
  groups_.insert(groups.begin(), groups.end());
}

void SkippedGroups::remove(GroupId group) {
  const std::lock_guard lock(mutex_);
  groups_.erase(group);
}

bool SkippedGroups::contains(GroupId group) const {
  const std::lock_guard lock(mutex_);
  return groups_.contains(group);
}

}  // namespace raftkit::storage
