// The replacement of a damaged write-ahead log by one that has all of its intact entries.
#pragma once

#include <string>

#include "raftkit/disk.hpp"

namespace raftkit::storage::wal {

/// Writes one new segment, in which each damaged entry has the type EntryType::lost. It takes
/// effect atomically, and the older segments are leftovers from then on. The damaged ones stay as
/// `*.damaged` until the next salvage.
/// Errors: corrupt_data, with the reason why this is not safe; nothing is changed · as Disk.
[[nodiscard]] Result<void> salvage(Disk& disk, const std::string& directory);

}  // namespace raftkit::storage::wal
