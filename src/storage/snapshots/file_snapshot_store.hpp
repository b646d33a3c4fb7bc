// The snapshot store of one group of a host.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "raftkit/disk.hpp"
#include "raftkit/snapshot.hpp"

namespace raftkit::storage {

/// As open_file_snapshot_store(). With a `group`, new files name it, and a file that names another
/// group counts as damaged.
[[nodiscard]] Result<std::unique_ptr<SnapshotStore>> open_group_snapshot_store(
    Disk& disk, const std::string& directory, std::optional<GroupId> group);

}  // namespace raftkit::storage
