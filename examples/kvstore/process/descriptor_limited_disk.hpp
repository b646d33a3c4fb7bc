// A disk for stores with more files than there are descriptors.
#pragma once

#include <memory>

#include "raftkit/disk.hpp"

#include "process/descriptors.hpp"

namespace kvstore {

/// `disk`, with LevelDB's tables opened for each read once `budget` has no descriptor for them to
/// keep: LevelDB itself holds thousands of files open for each database. Only tables, since no
/// other file is sure to be found under its name for as long as it is read. Both arguments must
/// outlive it and its files.
[[nodiscard]] std::unique_ptr<raftkit::storage::Disk> make_descriptor_limited_disk(
    raftkit::storage::Disk& disk, DescriptorBudget& budget);

}  // namespace kvstore
