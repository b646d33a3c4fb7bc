#include "storage/snapshots/archive_format.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::storage {

namespace {

Result<void> check_archive_limits(const std::string& root,
                                  const std::vector<ArchiveEntry>& entries) {
  if (entries.size() > kMaxArchiveEntries) {
    return Error(Errc::invalid_argument,
                 root + " has more than " + std::to_string(kMaxArchiveEntries) +
                     " files and directories, which is the limit for a snapshot");
  }
  if (entries.back().name.size() > kMaxArchiveNameBytes) {
    return Error(Errc::invalid_argument,
                 "the path " + entries.back().name + " in " + root + " is longer than " +
                     std::to_string(kMaxArchiveNameBytes) +
                     " bytes, which is the limit for a snapshot");
  }
  return {};
}

}  // namespace

Result<std::vector<ArchiveEntry>> list_archive_entries(Disk& disk, const std::string& root) {
  std::vector<ArchiveEntry> entries(1);
  for (std::size_t at = 0; at < entries.size(); ++at) {
    const std::string path = archive_path(root, entries[at].name);
    // Disk cannot tell the type of a path. A directory that cannot be listed counts as a file, and
    // fails when it is read.
    const auto children = disk.list(path);
    if (!children) {
      const auto size = disk.file_size(path);
      if (!size) return size.error();
      entries[at].kind = ArchiveKind::file;
      entries[at].size = *size;
      continue;
    }
    entries[at].kind = ArchiveKind::directory;
    const std::string prefix = at == 0 ? "" : entries[at].name + "/";
    for (const std::string& child : *children) {
      entries.push_back({.name = prefix + child});
      if (auto fits = check_archive_limits(root, entries); !fits) return std::move(fits).error();
    }
  }
  std::sort(entries.begin(), entries.end(), [](const auto& left, const auto& right) {
    return left.name < right.name;
  });
  return entries;
}

std::uint64_t tree_bytes(Disk& disk, const std::string& root) {
  const auto entries = list_archive_entries(disk, root);
  if (!entries) return 0;
  std::uint64_t bytes = 0;
  for (const ArchiveEntry& entry : *entries)
    bytes += entry.size;
  return bytes;
}

}  // namespace raftkit::storage
