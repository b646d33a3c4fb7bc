// Reads a RocksDB database for a digest or a snapshot.
#pragma once

#include <memory>

#include "rocks/memtables.hpp"

namespace raftkit::rocks {

/// Hashes the present keys and values, which are the same for equal states. Their files are not.
/// It reads the families with a compaction filter only for their checksums, because each member
/// drops their dead rows at another time. It hashes the sessions as a fold of `unfolded` would
/// leave them, because each member folds at other times.
[[nodiscard]] std::unique_ptr<DigestSource> digest_of(
    const std::shared_ptr<const OpenDatabase>& database, SessionRecords unfolded);

/// Returns a source of the present state. It prepares `checkpoint` when that state is flushed, and
/// verifies the files of `database` while it reads it. A checkpoint is made of hard links, and
/// would otherwise carry a damaged block to a sound member.
[[nodiscard]] std::unique_ptr<SnapshotSource> snapshot_of(
    const std::shared_ptr<const OpenDatabase>& database,
    Memtables& memtables,
    std::unique_ptr<SnapshotSource> checkpoint);

}  // namespace raftkit::rocks
