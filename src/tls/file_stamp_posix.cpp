#include <bit>
#include <cstdint>
#include <sys/stat.h>
#include <type_traits>

#include "tls/file_stamp.hpp"

namespace raftkit::tls {

FileStamp file_stamp(const std::string& path) {
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0) return {};
// Not the time of modification, which `cp -p` and reproducible builds keep.
#ifdef __APPLE__
  const timespec changed = found.st_ctimespec;
#else
  const timespec changed = found.st_ctim;
#endif
  const std::uint64_t device = std::bit_cast<std::make_unsigned_t<dev_t>>(found.st_dev);
  return {device, found.st_ino, found.st_size, changed.tv_sec, changed.tv_nsec};
}

}  // namespace raftkit::tls
