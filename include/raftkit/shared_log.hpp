// The interface of a log that all groups of a Host share.
//
// Tier: expert.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "raftkit/message.hpp"
#include "raftkit/ready.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// One member of one group.
struct ReplicaId {
  /// The ID of the group.
  GroupId group;
  /// The ID of the member within the group.
  NodeId member;

  friend constexpr auto operator<=>(const ReplicaId&, const ReplicaId&) = default;
};

/// The replicas that a log holds, and those that it has erased. Both lists are ascending.
struct LogCatalog {
  /// The replicas that the log holds. `member` is 0 for a group that was not begun with
  /// SharedLog::begin(), such as a single Node's.
  std::vector<ReplicaId> stored;
  /// The replicas that SharedLog::erase() has erased, and that can never begin again.
  std::vector<ReplicaId> erased;
};

/// A new replica and its first write. `first.group` is the group.
struct NewReplica {
  /// The member ID of the new replica.
  NodeId member;
  /// The replica's first write, which also names its group.
  PersistBatch first;
};

/// The arguments of LogStorage::compact().
struct LogCompaction {
  /// The group whose log is compacted.
  GroupId group;
  /// The snapshot that covers the dropped entries.
  SnapshotMeta snapshot;
  /// The index of the first entry to keep.
  Index keep_from;
};

/// A group that keeps the oldest part of the log from being freed.
struct LogHolder {
  /// The ID of the group.
  GroupId group;
  /// An estimate of the bytes that SharedLog::move() would write for the group.
  std::uint64_t live_bytes = 0;
  /// The first entry that the group can keep without holding the oldest part. 0: it is not known,
  /// and the host drops all that a snapshot covers.
  Index keep_from = {};

  friend bool operator==(const LogHolder&, const LogHolder&) = default;
};

/// An optional second interface of a LogStorage, which a Host requires and detects with
/// dynamic_cast. raftkit's write-ahead log and its log in memory implement it.
///
/// Each call that changes the log is durable on return and costs one sync, however many groups it
/// names. After a crash, each of its elements has taken effect entirely or not at all.
///
/// Threads: every method counts as a write, so one thread at a time calls them, write() and
/// compact(). In addition, any thread may call load() at any time for a group that is not being
/// changed. load() and read() must cost about what the group holds, not what the log holds.
class SharedLog {
 public:
  SharedLog() = default;
  SharedLog(const SharedLog&) = delete;
  SharedLog(SharedLog&&) = delete;
  SharedLog& operator=(const SharedLog&) = delete;
  SharedLog& operator=(SharedLog&&) = delete;
  virtual ~SharedLog() = default;

  /// Returns the replicas that the log holds, and those that it has erased.
  [[nodiscard]] virtual LogCatalog catalog() = 0;

  /// Records each replica together with its first write.
  ///
  /// Errors:
  /// - already_exists: The log holds one of the groups, or has erased one of the replicas. Nothing
  ///   was written.
  /// - invalid_argument: A member ID is 0, or a batch is invalid. Nothing was written.
  /// - out_of_space: The disk is full. Nothing was written.
  /// - storage_failed: A write or a sync has failed, so what is durable is unknown.
  [[nodiscard]] virtual Result<void> begin(std::span<const NewReplica> replicas) = 0;

  /// Writes batches as LogStorage::write() does, but a batch that does not continue its group's log
  /// affects only that group. The log skips that batch and all later ones of the group, also in
  /// later calls, until load() is called for the group. Returns the groups of the skipped batches,
  /// each once. It also skips the batches of a group that was erased and has not begun again.
  ///
  /// Errors:
  /// - out_of_space: The disk is full. Nothing has changed, so the call may be repeated.
  /// - storage_failed: A write or a sync has failed, so what is durable is unknown.
  [[nodiscard]] virtual Result<std::vector<GroupId>> write_groups(
      std::span<const PersistBatch> batches) = 0;

  /// Compacts the logs of several groups, each as LogStorage::compact() does. Returns the groups
  /// whose compaction was skipped because it was invalid.
  ///
  /// Errors:
  /// - out_of_space: The log lacks the disk space to record the compactions.
  /// - storage_failed: A write or a sync has failed, so what is durable is unknown.
  [[nodiscard]] virtual Result<std::vector<GroupId>> compact_groups(
      std::span<const LogCompaction> compactions) = 0;

  /// Forgets everything about each group, and records the replica as erased for good. The group can
  /// then begin again with another member ID. A group that was begun with another member ID keeps
  /// its data, so a repeated call is harmless. It works on a full disk as long as a compaction
  /// would.
  ///
  /// Errors:
  /// - out_of_space: The log lacks the disk space to record the erasure.
  /// - storage_failed: A write or a sync has failed, so what is durable is unknown.
  [[nodiscard]] virtual Result<void> erase(std::span<const ReplicaId> replicas) = 0;

  /// Writes the entries of each group again at the end of the log, so that their old place can be
  /// freed. What load() and read() return does not change. Unknown groups are ignored.
  ///
  /// Errors:
  /// - out_of_space: The move would not leave room to spare.
  /// - corrupt_data: An entry that has to move is damaged.
  /// - io_error: An entry that has to move cannot be read.
  /// - storage_failed: A write or a sync has failed, so what is durable is unknown.
  [[nodiscard]] virtual Result<void> move(std::span<const GroupId> groups) = 0;

  /// Returns the disk space of the parts that are in use, without spare ones. It must be cheap.
  /// A log that never needs move(), such as the one in memory, may return 0.
  [[nodiscard]] virtual std::uint64_t used_bytes() = 0;

  /// Returns the groups that have entries in the oldest part, ascending. The result is empty if
  /// that is also the part that is being written.
  [[nodiscard]] virtual std::vector<LogHolder> oldest() = 0;
};

}  // namespace raftkit
