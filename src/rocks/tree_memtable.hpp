// A memtable for RocksDB that is a B+ tree.
#pragma once

#include <memory>
#include <rocksdb/memtablerep.h>
#include <rocksdb/options.h>

namespace raftkit::rocks {

/// Returns the factory of the tree, or of RocksDB's skip list if the family has another comparator
/// or an option that only the skip list supports. The database must not have
/// allow_concurrent_memtable_write. docs/decisions/0069-tree-memtable.md has the reasons.
[[nodiscard]] std::shared_ptr<rocksdb::MemTableRepFactory> memtables_for(
    const rocksdb::ColumnFamilyOptions& family);

}  // namespace raftkit::rocks
