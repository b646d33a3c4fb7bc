// One state of a database, for reads beside the commands.
#pragma once

#include <memory>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

using DatabasePtr = std::shared_ptr<const RocksDbStateMachine::Database>;

/// Returns a database whose reads see the present state of `live`, unless they name a snapshot.
[[nodiscard]] DatabasePtr view_of(const DatabasePtr& live);

}  // namespace raftkit::rocks
