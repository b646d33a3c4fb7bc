#include "maintenance/disk_reserve.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <utility>

#include "raftkit/storage.hpp"

#include "platform/inodes.hpp"

namespace kvstore {
namespace {

/// What Disk::free_bytes() counts for each of the last inodes.
constexpr std::uint64_t kBytesPerInode = std::uint64_t{2} << 20;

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
  (void)disk_->remove_tree(inodes_path());
}

void DiskReserve::release_if_full() const {
  if (free_bytes() < reserve_of_log()) release();
}

void DiskReserve::renew() const {
  if (free_bytes() < bytes_for_refill()) return release_if_full();
  release();
  (void)refill();  // DiskGuard reports a shortage.
}

std::uint64_t DiskReserve::refill() const {
  if (const auto size = disk_->file_size(path());
      size && *size >= bytes_ && disk_->exists(inodes_path()))
    return 0;
  release();
  const std::uint64_t needed = bytes_for_refill();
  if (const std::uint64_t free = free_bytes(); free < needed) return needed - free;
  (void)disk_->create_directories(inodes_path());
  // The directory and the large file hold the first two inodes.
  for (std::uint64_t held = 2; held < bytes_ / kBytesPerInode; ++held)
    (void)disk_->open_writable(inodes_path() + "/" + std::to_string(held),
                               raftkit::storage::Disk::Open::truncate);
  // A file system that cannot preallocate is no reason to refuse writes.
  if (const auto file = disk_->open_writable(path(), raftkit::storage::Disk::Open::truncate))
    (void)(*file)->preallocate(bytes_);
  return 0;
}

/// The margin keeps the next few puts from filling the disk again.
std::uint64_t DiskReserve::bytes_for_refill() const {
  return reserve_of_log() + bytes_ + bytes_ / 8;
}

bool DiskReserve::lacks_inodes() const {
  const auto free = platform::free_inodes(directory_);
  return free && *free <= bytes_for_refill() / kBytesPerInode;
}

std::uint64_t DiskReserve::free_bytes() const {
  const auto free = disk_->free_bytes(directory_);
  return free ? *free : std::numeric_limits<std::uint64_t>::max();
}

}  // namespace kvstore
