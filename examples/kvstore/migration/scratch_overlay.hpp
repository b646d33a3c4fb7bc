// A copy-on-write view of a disk, which keeps the changed files in a scratch directory.
#pragma once

#include <memory>
#include <string>

#include "raftkit/disk.hpp"

namespace kvstore::migration {

/// Returns a disk that shows the files of `below`, but changes only `scratch`, which must be an
/// empty directory. A file is copied there when it is first opened for writing. Nothing is durable,
/// and locks always succeed, so the caller must keep other writers away. `below` must outlive it.
[[nodiscard]] std::unique_ptr<raftkit::storage::Disk> make_scratch_overlay(
    raftkit::storage::Disk& below, std::string scratch);

}  // namespace kvstore::migration
