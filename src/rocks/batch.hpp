// Takes out of a command's writes what would depend on a member's files, or fail on all members.
#pragma once

#include <rocksdb/write_batch.h>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

/// Empties each range that ends before it begins, which RocksDB would refuse in the middle of the
/// write. Turns each SingleDelete into a Delete, because compactions would otherwise decide
/// whether an overwritten value comes back.
void make_deletions_safe(rocksdb::WriteBatch& batch, const RocksDbStateMachine::Database& database);

}  // namespace raftkit::rocks
