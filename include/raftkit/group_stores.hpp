// What the groups of a Host store outside the shared log.
//
// Tier: expert.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// The snapshot stores of all groups of a host. Thread-safe.
class GroupStores {
 public:
  GroupStores() = default;
  GroupStores(const GroupStores&) = delete;
  GroupStores(GroupStores&&) = delete;
  GroupStores& operator=(const GroupStores&) = delete;
  GroupStores& operator=(GroupStores&&) = delete;
  virtual ~GroupStores() = default;

  /// Opens the store of one group, which keeps its snapshots when it is closed. The host opens it
  /// at most once at a time, and closes it before it destroys this object. Most groups never take a
  /// snapshot, so a store should use no file, no sync and little memory until the first one.
  [[nodiscard]] virtual Result<std::unique_ptr<SnapshotStore>> open(GroupId group) = 0;

  /// Returns the groups for which anything is stored, in ascending order. Errors: io_error.
  [[nodiscard]] virtual Result<std::vector<GroupId>> list() = 0;

  /// Removes everything that is stored for a group whose store is not open. The removal is durable
  /// on return. The host repeats a call that a crash has interrupted. Errors: io_error.
  [[nodiscard]] virtual Result<void> erase(GroupId group) = 0;

  /// Opens the store of one group as open() does, for a state machine on disk that
  /// has_file_snapshots(). The store unpacks them, as that of
  /// storage::open_unpacking_snapshot_store() does, so a restore needs no second copy.
  ///
  /// Errors:
  /// - not_supported: These stores do not unpack snapshots. The host then calls open().
  /// - Those of open().
  [[nodiscard]] virtual Result<std::unique_ptr<SnapshotStore>> open_unpacking(GroupId /*group*/) {
    return Error(Errc::not_supported, "these stores do not unpack file snapshots");
  }
};

namespace storage {

/// Keeps the snapshots in memory, for as long as the result exists. For tests.
[[nodiscard]] std::unique_ptr<GroupStores> make_memory_group_stores();

/// Keeps the snapshots of a group as files in `directory`/ID/snapshots, with the ID in decimal.
/// `directory` is created now, and a group's directories with its first snapshot. erase() removes
/// `directory`/ID with everything in it, so a state machine can keep its files there too. `disk`
/// must outlive the result. Errors: those of Disk.
[[nodiscard]] Result<std::unique_ptr<GroupStores>> open_file_group_stores(
    Disk& disk, const std::string& directory);

}  // namespace storage

}  // namespace raftkit
