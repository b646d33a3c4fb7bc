// Gives a database's files a second directory.
#pragma once

#include <string>

#include "raftkit/disk.hpp"

namespace raftkit::rocks {

/// Creates `to` with the files of the database in `from`, as a crash would leave them. It copies
/// them only on a file system without hard links. Nothing may write to `from` meanwhile.
[[nodiscard]] Result<void> link_database(storage::Disk& disk,
                                         const std::string& from,
                                         const std::string& to);

}  // namespace raftkit::rocks
