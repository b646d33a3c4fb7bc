// Earlier states of a database, for reads beside the commands.
#pragma once

#include <memory>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

using DatabasePtr = std::shared_ptr<const RocksDbStateMachine::Database>;

/// Returns a database whose reads see the present state of `live`, unless they name a snapshot.
[[nodiscard]] DatabasePtr view_of(const DatabasePtr& live);
/// Returns a database whose reads see only the files of `live`, which must outlive it. RocksDB's
/// iterators cannot leave the memtables out, so a request for one throws std::logic_error.
[[nodiscard]] DatabasePtr flushed_view_of(const RocksDbStateMachine::Database& live);

}  // namespace raftkit::rocks
