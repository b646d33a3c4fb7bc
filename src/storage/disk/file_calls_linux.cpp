#include <fcntl.h>
#include <unistd.h>

#include "storage/disk/file_calls.hpp"

namespace raftkit::storage::posix {

int sync_data(int descriptor) {
  return ::fdatasync(descriptor);
}

void start_writeback(int descriptor) {
  (void)::sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WRITE);
}

int reserve_space(int descriptor, std::uint64_t offset, std::uint64_t bytes) {
  // Not posix_fallocate: where the file system cannot allocate, it writes one byte per block.
  return ::fallocate(descriptor, 0, static_cast<off_t>(offset), static_cast<off_t>(bytes));
}

}  // namespace raftkit::storage::posix
