// Reads a RocksDB database for a digest or a snapshot.
#pragma once

#include <memory>

#include "rocks/open_database.hpp"

namespace raftkit::rocks {

/// Returns the present keys and values as a stream, which is the same for equal states. Their files
/// are not.
[[nodiscard]] std::unique_ptr<SnapshotSource> read_rows(
    std::shared_ptr<const OpenDatabase> database);

/// Returns a source that verifies the files of `database` before it reads `checkpoint`. A
/// checkpoint is made of hard links, and would otherwise carry a damaged block to a sound member.
[[nodiscard]] std::unique_ptr<SnapshotSource> verified(
    std::unique_ptr<SnapshotSource> checkpoint, std::shared_ptr<const OpenDatabase> database);

}  // namespace raftkit::rocks
