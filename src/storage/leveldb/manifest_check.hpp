// The check that LevelDB's MANIFEST fits the log files beside it.
#pragma once

#include <string>
#include <string_view>

#include "raftkit/disk.hpp"

namespace raftkit::storage {

/// A MANIFEST that is short or an older copy lacks the newest tables, and LevelDB would open the
/// database without them. It then names a log that was removed when those tables were written.
/// `content` is that of the file at `path`, without raftkit's frames.
/// Errors: corrupt_data · as Disk.
[[nodiscard]] Result<void> check_manifest(Disk& disk,
                                          const std::string& path,
                                          std::string_view content);

}  // namespace raftkit::storage
