#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

#include "storage/disk/file_calls.hpp"

namespace raftkit::storage::posix {

#if defined(__linux__) && !defined(RAFTKIT_POSIX)

int sync_data(int descriptor) {
  return ::fdatasync(descriptor);
}

int sync_entries(int directory) {
  return ::fsync(directory);
}

void start_writeback(int descriptor) {
  (void)::sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WRITE);
}

int reserve_space(int descriptor, std::uint64_t offset, std::uint64_t bytes) {
  // Not posix_fallocate: where the file system cannot allocate, it writes one byte per block.
  return ::fallocate(descriptor, 0, static_cast<off_t>(offset), static_cast<off_t>(bytes));
}

bool refuses_new_files(const char* directory) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-vararg): the system's interface
  const int file = ::open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0);
  if (file < 0) return errno == ENOSPC || errno == EDQUOT;
  ::close(file);
  return false;
}

#else

int sync_data(int descriptor) {
#ifdef F_FULLFSYNC
  // macOS's fsync() leaves the data in the drive's cache, but some file systems have only that.
  if (::fcntl(descriptor, F_FULLFSYNC) == 0) return 0;
  if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return -1;
#endif
  return ::fsync(descriptor);
}

int sync_entries(int directory) {
  return sync_data(directory);
}

void start_writeback(int /*descriptor*/) {}

int reserve_space(int /*descriptor*/, std::uint64_t /*offset*/, std::uint64_t /*bytes*/) {
  errno = EOPNOTSUPP;
  return -1;
}

bool refuses_new_files(const char* /*directory*/) {
  return false;
}

#endif

}  // namespace raftkit::storage::posix
