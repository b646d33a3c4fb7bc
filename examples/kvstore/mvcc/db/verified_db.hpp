// A LevelDB wrapper whose reads either return verified data or fail.
#pragma once

#include <memory>

#include <leveldb/db.h>

#include "mvcc/db/merge_gate.hpp"

namespace kvstore::mvcc {

/// Wraps `db` to remove two pitfalls of LevelDB.
///
/// LevelDB verifies checksums only if a read asks for it. The wrapper makes every read ask.
///
/// A LevelDB iterator skips a table or block that it cannot read, stays valid, and reports the
/// error only in status(). The wrapper's iterator becomes invalid instead, so that a scan cannot
/// continue past missing data.
/// `merges` is the environment of `db`, and hears of each write.
[[nodiscard]] std::unique_ptr<leveldb::DB> verify_reads(std::unique_ptr<leveldb::DB> db,
                                                        MergeGate& merges);

}  // namespace kvstore::mvcc
