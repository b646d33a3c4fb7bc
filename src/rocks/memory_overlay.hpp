// Lets RocksDB open a database on a disk that has no free byte.
#pragma once

#include <memory>
#include <rocksdb/env.h>

namespace raftkit::rocks {

/// Returns an environment that reads the files of `disk`, and changes none of them. It keeps the
/// small files that RocksDB writes at its start in memory, and has no space for a table.
[[nodiscard]] std::shared_ptr<rocksdb::Env> make_memory_overlay(rocksdb::Env& disk);

}  // namespace raftkit::rocks
