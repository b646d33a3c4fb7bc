// The checks that every shared log applies to a call before it writes anything.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "raftkit/log_storage.hpp"
#include "raftkit/shared_log.hpp"

namespace raftkit::storage {

/// The replicas that a log has erased.
using Tombstones = std::set<ReplicaId>;

/// Whether erasing `replica` removes a group that the log holds under `member`. A repeated erase
/// must not remove the replica that has begun since.
[[nodiscard]] inline bool erases(const ReplicaId& replica, NodeId member) {
  return member == NodeId{0} || member == replica.member;
}

/// The state that the groups named in one call will have once the call is written. A method that
/// fails changes nothing. Owner: the log's writer.
class LogChanges {
 public:
  /// Returns the present state of a group, or null if the log does not hold it.
  using Find = std::function<const LoadedLog*(GroupId)>;

  LogChanges(Find find, const Tombstones& erased) : find_(std::move(find)), erased_(erased) {}

  /// Errors: already_exists · invalid_argument.
  [[nodiscard]] Result<void> begin(const NewReplica& replica);
  /// Errors: invalid_argument.
  [[nodiscard]] Result<void> add(const PersistBatch& batch);
  /// Returns false if the group has a newer snapshot. Errors: invalid_argument.
  [[nodiscard]] Result<bool> compact(const LogCompaction& compaction);

  [[nodiscard]] std::map<GroupId, LoadedLog>& logs() { return logs_; }

 private:
  [[nodiscard]] const LoadedLog* latest(GroupId group) const;
  [[nodiscard]] Result<LoadedLog> copy_of(GroupId group) const;

  Find find_;
  const Tombstones& erased_;
  std::map<GroupId, LoadedLog> logs_;
};

/// The groups whose batches SharedLog::write_groups() skips. Thread-safe.
class SkippedGroups {
 public:
  using Take = std::function<Result<void>(const PersistBatch&)>;

  /// Calls `take` for each batch that is not empty, unless the batch's group is being skipped or
  /// `take` has refused an earlier batch of it. Returns the groups of the other batches, ascending.
  [[nodiscard]] std::vector<GroupId> select(std::span<const PersistBatch> batches,
                                            const Take& take) const;
  void add(std::span<const GroupId> groups);
  void remove(GroupId group);

 private:
  [[nodiscard]] bool contains(GroupId group) const;

  mutable std::mutex mutex_;  // guards groups_
  std::set<GroupId> groups_;
};

}  // namespace raftkit::storage
