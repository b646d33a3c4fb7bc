// The part of a device that a log leaves to others.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>

#include "raftkit/disk.hpp"
#include "raftkit/ready.hpp"

namespace raftkit::storage {

[[nodiscard]] inline std::uint64_t entry_bytes(std::span<const PersistBatch> batches) {
  std::uint64_t bytes = 0;
  for (const PersistBatch& batch : batches) {
    for (const Entry& entry : batch.append)
      bytes += entry.size_bytes();
  }
  return bytes;
}

/// Whether `bytes` more leave so much of the device that holds `directory`. Errors: out_of_space,
/// with the figures.
[[nodiscard]] inline Result<void> check_room(Disk& disk,
                                             const std::string& directory,
                                             std::uint64_t bytes,
                                             std::uint64_t reserve) {
  const auto room = disk.free_bytes(directory);
  if (!room || *room >= bytes + reserve) return {};
  return Error(
      Errc::out_of_space,
      directory + ": only " + std::to_string(*room) + " bytes of disk space are free, and " +
          std::to_string(reserve) +
          " bytes are kept in reserve: free some disk space, or inodes if those have run out");
}

/// Does the same for the devices of the log and of the state machine. `options` are those of a log.
/// Errors: as check_room().
template <class Options>
[[nodiscard]] Result<void> check_room_to_apply(Disk& disk,
                                               const Options& options,
                                               std::uint64_t bytes) {
  auto room = check_room(disk, options.directory, bytes, options.reserve_bytes);
  if (!room || options.state_directory.empty()) return room;
  return check_room(disk, options.state_directory, bytes, options.reserve_bytes);
}

}  // namespace raftkit::storage
