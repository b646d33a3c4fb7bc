// A Disk wrapper that limits the number of open LevelDB table files.
#pragma once

#include <memory>

#include "raftkit/disk.hpp"

#include "process/descriptors.hpp"

namespace kvstore {

/// Returns a wrapper of `disk` that reopens a LevelDB table for each read once `budget` has no
/// descriptor left to keep it open. LevelDB itself would keep thousands of files open for each
/// database. Only tables are reopened, because no other file is sure to keep its name while it is
/// read. Both arguments must outlive the wrapper and its files.
[[nodiscard]] std::unique_ptr<raftkit::storage::Disk> make_descriptor_limited_disk(
    raftkit::storage::Disk& disk, DescriptorBudget& budget);

}  // namespace kvstore
