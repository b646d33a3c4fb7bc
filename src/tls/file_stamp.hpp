// The metadata by which a changed or replaced file is recognised.
#pragma once

#include <ctime>
#include <string>
#include <sys/types.h>
#include <tuple>

namespace raftkit::tls {

/// Device, inode, size, and the time of the last status change in seconds and nanoseconds.
using FileStamp = std::tuple<dev_t, ino_t, off_t, std::time_t, long>;

/// Follows symbolic links. All parts are zero if the file is missing.
[[nodiscard]] FileStamp file_stamp(const std::string& path);

}  // namespace raftkit::tls
