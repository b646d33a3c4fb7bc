#include "inspect/files.hpp"

#include <algorithm>
#include <utility>

#include "storage/log_shape.hpp"
#include "storage/snapshots/snapshot_format.hpp"

namespace raftkit::inspect {

namespace {

Result<void> read_snapshot(storage::Disk& disk,
                           const std::string& path,
                           const InspectOptions& options,
                           SnapshotReport& into) {
  auto reader = storage::SnapshotFileReader::open(disk, path);
  if (!reader) return std::move(reader).error();
  into.meta = reader->meta();
  if (!options.is_thorough) return {};
  std::vector<std::byte> buffer(storage::kSnapshotChunkBytes);
  std::uint64_t total = 0;
  while (true) {
    const auto count = reader->read(buffer);
    if (!count) return count.error();
    if (*count == 0) break;
    total += *count;
    if (options.progress) options.progress(path, total, into.bytes);
  }
  into.content_bytes = total;
  return {};
}

}  // namespace

Result<SnapshotsFound> inspect_snapshots(storage::Disk& disk,
                                         const std::string& directory,
                                         const InspectOptions& options) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  const std::string prefix = directory + "/";
  SnapshotsFound found;
  for (const std::string& name : *names) {
    const std::string path = prefix + name;
    const auto bytes = disk.file_size(path);
    if (!bytes) return bytes.error();
    if (!storage::is_snapshot_file_name(name)) {
      found.leftovers.push_back({path, *bytes});
      continue;
    }
    SnapshotReport& into = found.snapshots.emplace_back();
    into.name = name;
    into.bytes = *bytes;
    if (const auto read = read_snapshot(disk, path, options, into); !read) {
      into.damage = read.error().message();
      found.failures.push_back(read.error());
    }
  }
  return found;
}

std::string find_missing_snapshot(const LoadedLog& log,
                                  const std::vector<SnapshotReport>& snapshots,
                                  const std::string& directory) {
  const auto is_usable = [&](const SnapshotReport& snapshot) {
    if (!snapshot.meta) return false;
    const EntryId& last = snapshot.meta->last;
    return last == log.snapshot.last || (last.index >= log.snapshot.last.index &&
                                         storage::term_at(log, last.index) == last.term);
  };
  if (log.snapshot.last.index <= Index{1} ||
      std::any_of(snapshots.begin(), snapshots.end(), is_usable))
    return {};
  return directory + ": the snapshot at index " + to_string(log.snapshot.last.index) +
         " is missing, but the log starts from it";
}

Result<FilesReport> count_files(storage::Disk& disk, const std::string& directory, int depth) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  const std::string prefix = directory + "/";
  FilesReport sum;
  for (const std::string& name : *names) {
    const std::string path = prefix + name;
    FilesReport part{1, 0};
    if (const auto within = depth > 0 ? count_files(disk, path, depth - 1)
                                      : Result<FilesReport>(Errc::not_supported)) {
      part = *within;
    } else {
      const auto bytes = disk.file_size(path);
      if (!bytes) return bytes.error();
      part.bytes = *bytes;
    }
    sum.files += part.files;
    sum.bytes += part.bytes;
  }
  return sum;
}

}  // namespace raftkit::inspect
