// Disk space for the day on which a write into a segment needs new blocks.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "raftkit/storage.hpp"

#include "storage/disk/disk_wrapper.hpp"

namespace raftkit::storage::wal {

/// A copy on XFS or btrfs shares the blocks of the segments, so that overwriting them needs free
/// space. The reserve is a file that is never written, and no copy shares such blocks. A write that
/// finds the disk full empties that file, and is repeated. Thread-safe.
class ReserveDisk final : public DiskWrapper {
 public:
  ReserveDisk(Disk& inner, const WalLogOptions& options);

  /// Makes the reserve, unless this object has made it, or the disk has little room.
  void refill();
  Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path, Open mode) override;

 private:
  class File;

  /// Returns whether there was a reserve.
  bool release();

  const std::string directory_;
  const std::string path_;
  const std::uint64_t bytes_;
  const std::uint64_t kept_free_bytes_;

  std::mutex mutex_;  // guards the file, and the changes of is_filled_
  std::atomic<bool> is_filled_ = false;
};

}  // namespace raftkit::storage::wal
