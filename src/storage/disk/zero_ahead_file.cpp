#include "storage/disk/zero_ahead_file.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

#include "storage/disk/disk_wrapper.hpp"

namespace raftkit::storage {

namespace {

/// Owner: as WritableFile.
class ZeroAheadFile final : public WritableFileWrapper {
 public:
  explicit ZeroAheadFile(std::unique_ptr<WritableFile> inner)
      : WritableFileWrapper(std::move(inner)), written_end_(WritableFileWrapper::size()) {}

  Result<void> append(std::span<const std::byte> bytes) override {
    note_write(size(), bytes.size());
    return WritableFileWrapper::append(bytes);
  }

  Result<void> write_at(std::uint64_t offset, std::span<const std::byte> bytes) override {
    note_write(offset, bytes.size());
    return WritableFileWrapper::write_at(offset, bytes);
  }

  Result<void> truncate(std::uint64_t size) override {
    auto truncated = WritableFileWrapper::truncate(size);
    if (truncated) written_end_ = std::min(written_end_, size);
    return truncated;
  }

  Result<void> sync() override {
    const std::uint64_t bytes = std::exchange(unsynced_bytes_, 0);
    average_sync_bytes_ = (average_sync_bytes_ * (kAveragedSyncs - 1) + bytes) / kAveragedSyncs;
    const bool has_advanced = std::exchange(has_advanced_, false);
    if (has_advanced && average_sync_bytes_ < kPageBytes) write_zeros_ahead();
    return WritableFileWrapper::sync();
  }

 private:
  static constexpr std::uint64_t kPageBytes = 4 << 10;
  static constexpr std::uint64_t kAheadBytes = 256 << 10;
  static constexpr std::uint64_t kAveragedSyncs = 16;

  /// Runs before the write, because a write that fails may have written a part of its bytes.
  void note_write(std::uint64_t offset, std::uint64_t bytes) {
    unsynced_bytes_ += bytes;
    if (offset + bytes <= written_end_) return;
    written_end_ = offset + bytes;
    has_advanced_ = true;
  }

  /// Writes one page at a time. Linux caches a larger write in a larger folio, and would then count
  /// the whole folio as written for every small write into it.
  void write_zeros_ahead() {
    static constexpr std::array<std::byte, kPageBytes> zeros{};
    const std::uint64_t end =
        std::min(size(), (written_end_ + kAheadBytes) / kPageBytes * kPageBytes);
    while (written_end_ < end) {
      const std::uint64_t step =
          std::min(kPageBytes - written_end_ % kPageBytes, end - written_end_);
      // A failure does no harm, because preallocated space reads as zeros anyway.
      if (!WritableFileWrapper::write_at(written_end_, std::span(zeros).first(step))) return;
      written_end_ += step;
    }
  }

  std::uint64_t written_end_;  // Nothing was ever written from this offset on.
  bool has_advanced_ = false;  // The caller has moved written_end_ since the last sync.
  std::uint64_t unsynced_bytes_ = 0;
  // A moving average, so that one small sync among large ones writes no zeros. It starts high,
  // because the first syncs of a file cover its header and say nothing about the load.
  std::uint64_t average_sync_bytes_ = 2 * kPageBytes;
};

}  // namespace

std::unique_ptr<WritableFile> make_zero_ahead_file(std::unique_ptr<WritableFile> file) {
  return std::make_unique<ZeroAheadFile>(std::move(file));
}

}  // namespace raftkit::storage
