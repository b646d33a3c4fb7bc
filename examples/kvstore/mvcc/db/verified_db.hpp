// A LevelDB wrapper whose reads either return verified data or fail.
#pragma once

#include <memory>

#include <leveldb/db.h>

namespace kvstore::mvcc {

/// Wraps `db` to remove two pitfalls of LevelDB.
///
/// LevelDB verifies checksums only if a read asks for it. The wrapper makes every read ask.
///
/// A LevelDB iterator skips a table or block that it cannot read, stays valid, and reports the
/// error only in status(). The wrapper's iterator becomes invalid instead, so that a scan cannot
/// continue past missing data.
[[nodiscard]] std::unique_ptr<leveldb::DB> verify_reads(std::unique_ptr<leveldb::DB> db);

}  // namespace kvstore::mvcc
