#include "maintenance/disk_reserve.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <utility>

#include "raftkit/storage.hpp"

namespace kvstore {
namespace {

std::uint64_t reserve_of_log() {
  return raftkit::storage::WalLogOptions{}.reserve_bytes;
}

/// More than the log leaves free, so that it takes entries again. A tiny disk cannot afford that.
std::uint64_t size_of_reserve(const std::string& directory) {
  constexpr std::uint64_t usual_bytes = std::uint64_t{48} << 20;
  std::error_code ignored;  // An unknown capacity is the largest number.
  return std::min<std::uint64_t>(usual_bytes,
                                 std::filesystem::space(directory, ignored).capacity / 4);
}

}  // namespace

DiskReserve::DiskReserve(raftkit::storage::Disk& disk, std::string directory)
    : disk_(&disk), directory_(std::move(directory)), bytes_(size_of_reserve(directory_)) {}

void DiskReserve::release() const {
  (void)disk_->remove_file(path());  // It may be gone already.
}

void DiskReserve::release_if_full() const {
  if (free_bytes() < reserve_of_log()) release();
}

std::uint64_t DiskReserve::refill() const {
  if (const auto size = disk_->file_size(path()); size && *size >= bytes_) return 0;
  release();
  // The margin keeps the next few puts from filling the disk again.
  const std::uint64_t needed = reserve_of_log() + bytes_ + bytes_ / 8;
  if (const std::uint64_t free = free_bytes(); free < needed) return needed - free;
  // A file system that cannot preallocate is no reason to refuse writes.
  if (const auto file = disk_->open_writable(path(), raftkit::storage::Disk::Open::truncate))
    (void)(*file)->preallocate(bytes_);
  return 0;
}

std::uint64_t DiskReserve::free_bytes() const {
  const auto free = disk_->free_bytes(directory_);
  return free ? *free : std::numeric_limits<std::uint64_t>::max();
}

}  // namespace kvstore
