// Repairs the end of a recovered write-ahead log, so that the log can continue there.
#pragma once

#include "raftkit/disk.hpp"
#include "raftkit/storage.hpp"

#include "storage/wal/recovery.hpp"

namespace raftkit::storage::wal {

/// Removes a torn write, and makes everything that recovery has read durable. `present` is the
/// file of the segment in which the log ends. Errors: corrupt_data · as Disk.
[[nodiscard]] Result<void> repair_end(Disk& disk,
                                      const WalLogOptions& options,
                                      const Recovered& found,
                                      WritableFile& present);

}  // namespace raftkit::storage::wal
