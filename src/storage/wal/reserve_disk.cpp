#include "storage/wal/reserve_disk.hpp"

#include <algorithm>
#include <utility>

#include "storage/room.hpp"

namespace raftkit::storage::wal {

class ReserveDisk::File final : public WritableFileWrapper {
 public:
  File(std::unique_ptr<WritableFile> inner, ReserveDisk& disk)
      : WritableFileWrapper(std::move(inner)), disk_(disk) {}

  Result<void> write_at(std::uint64_t offset, std::span<const std::byte> bytes) override {
    auto written = WritableFileWrapper::write_at(offset, bytes);
    if (written || written.error() != Errc::out_of_space || !disk_.release()) return written;
    return WritableFileWrapper::write_at(offset, bytes);
  }

 private:
  ReserveDisk& disk_;
};

ReserveDisk::ReserveDisk(Disk& inner, const WalLogOptions& options)
    : DiskWrapper(inner),
      directory_(options.directory),
      path_(directory_ + "/RESERVE"),
      bytes_(std::min(options.reserve_bytes, options.segment_bytes) / 8),
      kept_free_bytes_(options.reserve_bytes) {}

/// Each process makes the file again, because a copy of it is sparse.
void ReserveDisk::refill() {
  if (is_filled_ || bytes_ == 0) return;
  const std::lock_guard lock(mutex_);
  if (is_filled_ || !check_room(*this, directory_, 2 * bytes_, kept_free_bytes_)) return;
  const auto file = DiskWrapper::open_writable(path_, Open::truncate);
  is_filled_ = file && (*file)->preallocate(bytes_);
}

/// XFS frees the blocks of a removed file only later, but those of a truncated one at once.
bool ReserveDisk::release() {
  const std::lock_guard lock(mutex_);
  is_filled_ = false;
  return file_size(path_).value_or(0) > 0 &&
         DiskWrapper::open_writable(path_, Open::truncate).has_value();
}

Result<std::unique_ptr<WritableFile>> ReserveDisk::open_writable(const std::string& path,
                                                                 Open mode) {
  auto file = DiskWrapper::open_writable(path, mode);
  if (!file) return file;
  return std::make_unique<File>(*std::move(file), *this);
}

}  // namespace raftkit::storage::wal
