#include <sys/stat.h>

#include "tls/file_stamp.hpp"

namespace raftkit::tls {

FileStamp file_stamp(const std::string& path) {
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0) return {};
  // Not the time of modification, which `cp -p` and reproducible builds keep.
  return {found.st_dev, found.st_ino, found.st_size, found.st_ctim.tv_sec, found.st_ctim.tv_nsec};
}

}  // namespace raftkit::tls
