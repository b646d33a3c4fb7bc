// Backup files. They have the format of snapshot files, and may have any name.
#include <vector>

#include "raftkit/backup.hpp"

#include "base/no_throw.hpp"
#include "storage/disk/path.hpp"
#include "storage/snapshots/snapshot_format.hpp"

namespace raftkit {

namespace {

storage::Disk& disk_of_backup(const BackupOptions& options) {
  return options.disk != nullptr ? *options.disk : storage::posix_disk();
}

class BackupFileSource final : public SnapshotSource {
 public:
  BackupFileSource(storage::SnapshotFileReader reader, BackupOptions options)
      : reader_(std::move(reader)), options_(std::move(options)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return reader_.meta(); }

  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer) override {
    auto count = reader_.read(buffer);
    if (!count || *count == 0) return count;
    done_bytes_ += *count;
    if (options_.progress) options_.progress({done_bytes_, reader_.content_bytes()});
    return count;
  }

 private:
  storage::SnapshotFileReader reader_;
  BackupOptions options_;
  std::uint64_t done_bytes_ = 0;
};

/// Passes all of `source` to `take`, piece by piece. Returns the number of bytes.
template <class Take>
Result<std::uint64_t> read_to_end(SnapshotSource& source, const Take& take) {
  std::vector<std::byte> buffer(storage::kSnapshotChunkBytes);
  std::uint64_t total = 0;
  while (true) {
    const auto count =
        base::no_throw(Errc::state_machine_failed, [&] { return source.read(buffer); });
    if (!count) return count.error();
    if (*count == 0) return total;
    total += *count;
    if (auto taken = take(std::span(buffer).first(*count), total); !taken) return taken.error();
  }
}

Result<BackupInfo> write_backup_file(SnapshotSource& source,
                                     const std::string& path,
                                     const BackupOptions& options) {
  SnapshotMeta meta = source.meta();
  if (meta.membership == nullptr) meta.membership = std::make_shared<const Membership>();
  if (auto fits = storage::check_meta(meta); !fits) return fits.error();
  auto file = disk_of_backup(options).open_writable(path, storage::Disk::Open::truncate);
  if (!file) return std::move(file).error();
  storage::SnapshotFileWriter writer(*std::move(file), meta);
  const auto total = read_to_end(source, [&](std::span<const std::byte> piece, std::uint64_t done) {
    auto written = writer.write(piece);
    if (written && options.progress) options.progress({done});
    return written;
  });
  if (!total) return total.error();
  if (auto finished = writer.finish(); !finished) return finished.error();
  return BackupInfo{std::move(meta), *total};
}

}  // namespace

Result<BackupInfo> write_backup(SnapshotSource& source,
                                const std::string& path,
                                const BackupOptions& options) {
  storage::Disk& disk = disk_of_backup(options);
  const std::string unfinished = path + ".tmp";
  // Two members on one host may be given the same path. A file that a killed process left behind is
  // not locked, and is overwritten.
  const auto lock = disk.lock(unfinished);
  if (!lock && lock.error() == Errc::already_locked)
    return Error(Errc::already_locked, "another backup is being written to " + path);
  if (!lock) return lock.error();
  auto written = base::no_throw(Errc::io_error, [&]() -> Result<BackupInfo> {
    auto info = write_backup_file(source, unfinished, options);
    if (!info) return info;
    if (auto renamed = disk.rename(unfinished, path); !renamed) return renamed.error();
    return info;
  });
  if (!written) {
    (void)disk.remove_file(unfinished);
    return written;
  }
  if (auto synced = disk.sync_directory(storage::parent_directory(path)); !synced)
    return synced.error();
  return written;
}

Result<std::unique_ptr<SnapshotSource>> open_backup(const std::string& path,
                                                    const BackupOptions& options) {
  auto reader = storage::SnapshotFileReader::open_backup(disk_of_backup(options), path);
  if (!reader) return std::move(reader).error();
  return std::make_unique<BackupFileSource>(*std::move(reader), options);
}

Result<BackupInfo> verify_backup(const std::string& path, const BackupOptions& options) {
  const auto source = open_backup(path, options);
  if (!source) return source.error();
  const auto total = read_to_end(
      **source, [](std::span<const std::byte>, std::uint64_t) { return Result<void>(); });
  if (!total) return total.error();
  return BackupInfo{(*source)->meta(), *total};
}

}  // namespace raftkit
