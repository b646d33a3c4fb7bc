// Decodes the checkpoint at the start of a segment, and compares it with the recovered state.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "storage/wal/group.hpp"

namespace raftkit::storage::wal {

/// Both lists are ascending.
struct CheckpointContent {
  std::vector<std::pair<ReplicaId, LoadedLog>> groups;
  std::vector<ReplicaId> erased;
};

/// Errors: corrupt_data, with a reason but no place.
[[nodiscard]] Result<CheckpointContent> read_checkpoint(std::string_view payload);

/// Errors: corrupt_data, with a reason but no place.
[[nodiscard]] Result<void> check_matches(const CheckpointContent& checkpoint,
                                         const Groups& groups,
                                         const Tombstones& erased);

}  // namespace raftkit::storage::wal
