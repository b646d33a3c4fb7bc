// The forms in which a database is shown to readers, to compaction filters and to commands. All
// of them refuse writes.
#pragma once

#include <functional>
#include <memory>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

using DatabasePtr = std::shared_ptr<const RocksDbStateMachine::Database>;

/// Whether the views know every kind of read that this release of RocksDB has.
inline constexpr bool kGuardsEveryRead =
    ROCKSDB_MAJOR < 8 || (ROCKSDB_MAJOR == 9 && ROCKSDB_MINOR >= 10) || ROCKSDB_MAJOR == 11;

/// Returns a database whose reads see the present state of `live`, unless they name a snapshot.
[[nodiscard]] DatabasePtr view_of(const DatabasePtr& live);
/// Returns a database whose reads see only the files of `live`, which must outlive it. RocksDB's
/// iterators cannot leave the memtables out, so a request for one throws std::logic_error.
[[nodiscard]] DatabasePtr flushed_view_of(const RocksDbStateMachine::Database& live);
/// Returns a database that calls `before_read` before it reads a key, or makes an iterator or a
/// snapshot.
[[nodiscard]] DatabasePtr guarded_view_of(const DatabasePtr& live,
                                          std::function<void()> before_read);

}  // namespace raftkit::rocks
