// LevelDB, with reads that either tell the truth or fail.
#pragma once

#include <memory>

#include <leveldb/db.h>

namespace kvstore::mvcc {

/// `db` for callers who must not forget two things. LevelDB compares the checksums of what it reads
/// only when each read asks for it: here each does. And its iterators leave out a table or a block
/// that they cannot read, stay valid behind it, and mention it in status() alone: here an iterator
/// that has left something out is not valid any more, so that the end of a range is never an error
/// in disguise.
[[nodiscard]] std::unique_ptr<leveldb::DB> verify_reads(std::unique_ptr<leveldb::DB> db);

}  // namespace kvstore::mvcc
