// Takes out of a command's writes what would depend on a member's files, or fail on all members.
#pragma once

#include <cstddef>
#include <rocksdb/write_batch.h>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

/// A batch begins with a sequence number, and then has the count of its records in four
/// little-endian bytes.
inline constexpr std::size_t kBatchHeaderBytes = 12;

/// Empties each range that ends before it begins, which RocksDB would refuse in the middle of the
/// write. Turns each SingleDelete into a Delete, because compactions would otherwise decide
/// whether an overwritten value comes back.
void make_deletions_safe(rocksdb::WriteBatch& batch, const RocksDbStateMachine::Database& database);

}  // namespace raftkit::rocks
