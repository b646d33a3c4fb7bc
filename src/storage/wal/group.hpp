// A group of the write-ahead log: what counts of it, and where that lies.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "storage/log_changes.hpp"
#include "storage/log_shape.hpp"
#include "storage/wal/frames.hpp"
#include "storage/wal/places.hpp"

namespace raftkit::storage::wal {

/// Owner: the log.
struct Group {
  LoadedLog log = empty_log();
  Places places;
  NodeId member;                   ///< 0 if the group was not begun with SharedLog::begin()
  std::uint64_t held_segment = 0;  ///< under which GroupIndex lists the group; 0 for none

  /// Updates `places`, but not `log`. `is_alone` says that the log has no other group.
  void took(const PersistBatch& batch, const StoredBatch& stored, bool is_alone) {
    if (batch.snapshot) places.cleared();
    if (batch.truncate_from) places.truncated(*batch.truncate_from);
    if (!batch.append.empty()) places.appended(batch.append.front().id.index, stored, is_alone);
  }

  /// Drops the places of the entries that `log` no longer has.
  void forget_compacted() {
    if (log.last == log.base.index) {
      places.cleared();
    } else {
      places.forgot_before(log.base.index + 1);
    }
  }

  [[nodiscard]] std::uint64_t live_bytes() const {
    return places.live_bytes(log.base.index + 1, log.last);
  }

  /// The oldest segment that holds an entry of it.
  [[nodiscard]] std::optional<std::uint64_t> oldest_segment() const {
    if (log.last == log.base.index) return std::nullopt;
    const auto place = places.place_of(log.base.index + 1);
    // Entries have no place between the loss of their segment and the compaction that drops them.
    return place ? place->sequence : kFirstSequence;
  }
};

using Groups = std::map<GroupId, Group>;

/// What a segment begins with: one frame that names all of them. As a mark, it is a summary.
[[nodiscard]] inline Frames checkpoint_of(const Groups& groups,
                                          const Tombstones& erased,
                                          FrameKind kind = FrameKind::checkpoint) {
  Frames checkpoint;
  std::string& records = checkpoint.begin(kind);
  if (kind == FrameKind::mark) records += kSummaryMagic;
  for (const auto& [id, group] : groups) {
    encode_checkpoint({id, group.log}, records);
    if (group.member != NodeId{0}) encode_begun({id, group.member}, records);
  }
  for (const ReplicaId& replica : erased)
    encode_erased(replica, records);
  return checkpoint;
}

}  // namespace raftkit::storage::wal
