// A file that holds disk space for the day on which the disk is full.
#pragma once

#include <cstdint>
#include <string>

#include "raftkit/disk.hpp"

namespace kvstore {

/// Deleting keys and opening the store both need disk space. Removing this file provides it, even
/// if another program has filled the disk. Immutable; all functions may block on the disk.
class DiskReserve {
 public:
  /// The file lies in `directory`, which must exist. `disk` must outlive this object.
  DiskReserve(raftkit::storage::Disk& disk, std::string directory);

  /// Removes the file.
  void release() const;
  /// Removes the file if the Raft log would refuse entries.
  void release_if_full() const;
  /// Creates the file if it is missing. Returns how many more bytes must be free for that, or 0.
  [[nodiscard]] std::uint64_t refill() const;

  [[nodiscard]] std::uint64_t free_bytes() const;

 private:
  [[nodiscard]] std::string path() const { return directory_ + "/reserve"; }

  raftkit::storage::Disk* disk_;
  std::string directory_;
  std::uint64_t bytes_;
};

}  // namespace kvstore
