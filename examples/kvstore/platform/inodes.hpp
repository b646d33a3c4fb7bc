// The inodes of a file system.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <sys/statvfs.h>

namespace kvstore::platform {

/// Returns how many more files the file system of `path` takes, if it has such a limit. May block.
[[nodiscard]] inline std::optional<std::uint64_t> free_inodes(const std::string& path) {
  struct statvfs status{};
  if (::statvfs(path.c_str(), &status) != 0 || status.f_files == 0) return std::nullopt;
  return status.f_favail;
}

}  // namespace kvstore::platform
