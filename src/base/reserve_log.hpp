// What lets the groups of a host change their members while its disk is full.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "raftkit/ready.hpp"
#include "raftkit/result.hpp"

#include "base/interface.hpp"

namespace raftkit::base {

/// Returns the size of the commands in `batches`. Other entries do not make a state machine grow.
[[nodiscard]] inline std::uint64_t command_bytes(std::span<const PersistBatch> batches) {
  std::uint64_t bytes = 0;
  for (const PersistBatch& batch : batches) {
    for (const Entry& entry : batch.append) {
      const bool is_own = entry.type == EntryType::membership ||
                          entry.type == EntryType::member_update ||
                          (entry.type == EntryType::normal && entry.payload.empty());
      if (!is_own) bytes += entry.size_bytes();
    }
  }
  return bytes;
}

/// A shared log that keeps a reserve on its device, and can write on when only that is left.
/// Threads: as SharedLog::write_groups().
class ReserveLog : public Interface {
 public:
  /// Checks that the device has more than the reserve. Errors: out_of_space.
  [[nodiscard]] virtual Result<void> check_room() = 0;
  /// Does what SharedLog::write_groups() does, in the space that the log has allocated already.
  [[nodiscard]] virtual Result<std::vector<GroupId>> write_into_reserve(
      std::span<const PersistBatch> batches) = 0;
};

}  // namespace raftkit::base
