// The groups of an open write-ahead log, and the totals that the log needs about them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "raftkit/shared_log.hpp"

#include "storage/wal/group.hpp"

namespace raftkit::storage::wal {

struct WrittenBatch {
  const PersistBatch* batch = nullptr;
  StoredBatch stored;
};

/// No change visits a group that it does not name. Owner: the log.
class GroupIndex {
 public:
  GroupIndex() = default;
  GroupIndex(Groups groups, Tombstones erased);

  /// Gives the groups their new state, which is moved out of `logs`. `batches` led to that state.
  void update(std::map<GroupId, LoadedLog>& logs, std::span<const WrittenBatch> batches);
  /// Adds a group with an empty log.
  void begin(const ReplicaId& replica);
  void erase(const ReplicaId& replica);

  /// Returns null if the log does not hold the group.
  [[nodiscard]] const Group* find(GroupId group) const;
  [[nodiscard]] const Tombstones& erased() const { return erased_; }
  [[nodiscard]] LogCatalog catalog() const;
  /// The lowest format version that can hold the checkpoint.
  [[nodiscard]] std::uint32_t version() const { return version_; }
  /// Whether this is the log of a single Node.
  [[nodiscard]] bool is_single() const { return version_ == kFirstVersion && groups_.size() <= 1; }

  [[nodiscard]] Frames checkpoint() const { return checkpoint_of(groups_, erased_); }
  [[nodiscard]] Frames summary() const { return checkpoint_of(groups_, erased_, FrameKind::mark); }
  /// Equals checkpoint().size().
  [[nodiscard]] std::uint64_t checkpoint_bytes() const { return checkpoint_bytes_; }

  /// The oldest segment that holds an entry.
  [[nodiscard]] std::optional<std::uint64_t> oldest_segment() const;
  /// The groups whose first entry lies in that segment, ascending.
  [[nodiscard]] std::vector<LogHolder> holders_of(std::uint64_t sequence) const;

 private:
  void share_founders(SnapshotMeta& snapshot);
  Group& find_or_add(GroupId id);
  void set_holder(GroupId id, Group& group, std::uint64_t sequence);

  Groups groups_;
  Tombstones erased_;
  std::map<std::string, MembershipPtr> founders_;       // by their encoding
  std::map<std::uint64_t, std::set<GroupId>> holders_;  // by Group::held_segment; no set is empty
  std::uint64_t checkpoint_bytes_ = kFrameBytes;
  std::uint32_t version_ = kFirstVersion;
};

}  // namespace raftkit::storage::wal
