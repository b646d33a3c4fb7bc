// A file wrapper that keeps small syncs cheap by writing zeros into the preallocated space ahead.
#pragma once

#include <memory>

#include "raftkit/disk.hpp"

namespace raftkit::storage {

/// Wraps `file` without changing its content, its size or its errors.
///
/// The first write to a preallocated block changes the file system's metadata, so the next sync
/// must write the metadata too. While recent syncs cover less than 4 KiB on average, a sync that
/// reaches such a block also writes zeros to the next 256 KiB, and the following syncs change no
/// metadata. Larger syncs get no zeros, because writing their blocks twice would cost more bytes
/// than it saves. Only space that was preallocated through the wrapper is ever filled.
[[nodiscard]] std::unique_ptr<WritableFile> make_zero_ahead_file(
    std::unique_ptr<WritableFile> file);

}  // namespace raftkit::storage
