// Files that hold disk space and inodes for the day on which the disk is full.
#pragma once

#include <cstdint>
#include <string>

#include "raftkit/disk.hpp"

namespace kvstore {

/// Deleting keys and opening the store both need disk space. Removing the reserve provides it, even
/// if another program has filled the disk. Immutable; all functions may block on the disk.
class DiskReserve {
 public:
  /// The reserve lies in `directory`, which must exist. `disk` must outlive this object.
  DiskReserve(raftkit::storage::Disk& disk, std::string directory);

  /// Removes the reserve.
  void release() const;
  /// Removes the reserve if the Raft log would refuse entries.
  void release_if_full() const;
  /// Is release_if_full(), but also makes the reserve again if there is room, because the reserve
  /// in a copied directory may be sparse.
  void renew() const;
  /// Creates the reserve if it is missing. Returns how many more bytes must be free for that, or 0.
  [[nodiscard]] std::uint64_t refill() const;

  [[nodiscard]] std::uint64_t free_bytes() const;
  /// Whether too few inodes are free for refill().
  [[nodiscard]] bool lacks_inodes() const;

 private:
  [[nodiscard]] std::string path() const { return directory_ + "/reserve"; }
  [[nodiscard]] std::string inodes_path() const { return path() + ".inodes"; }
  [[nodiscard]] std::uint64_t bytes_for_refill() const;

  raftkit::storage::Disk* disk_;
  std::string directory_;
  std::uint64_t bytes_;
};

}  // namespace kvstore
