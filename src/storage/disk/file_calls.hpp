// The system calls for file durability and disk space that differ between operating systems.
#pragma once

#include <cstdint>

namespace raftkit::storage::posix {

/// Makes the content and the size of the file survive a power loss. Returns 0, or -1 with errno.
[[nodiscard]] int sync_data(int descriptor);
/// Makes the entries of a directory durable.
[[nodiscard]] int sync_entries(int directory);

/// Asks the system to start writing the file's dirty pages, and does not wait. Best effort.
void start_writeback(int descriptor);

/// Reserves disk space for a range, which then reads as zeros, and extends the file to its end.
/// Returns 0, or -1 with errno, which is EOPNOTSUPP if the file system cannot reserve space.
[[nodiscard]] int reserve_space(int descriptor, std::uint64_t offset, std::uint64_t bytes);

/// Whether creating a file in `directory` fails for lack of space. False if that cannot be tried
/// without leaving a trace.
[[nodiscard]] bool refuses_new_files(const char* directory);

}  // namespace raftkit::storage::posix
