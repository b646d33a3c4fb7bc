// A backup that one simulated cluster takes and a second one starts from.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raftkit/bytes.hpp"
#include "raftkit/message.hpp"

#include "testing/history/list_machine.hpp"

namespace raftkit::testing {

struct SimBackup {
  SnapshotMeta meta;
  Bytes content;
  std::string digest;  ///< Of the member's state when it was captured.
  Lists lists;         ///< What the built-in lists must hold at the backup's index.

  // The second cluster continues these counts of the first.
  std::uint64_t next_operation = 1;
  std::uint64_t events = 0;
};

class SimWorld;

/// Has a member of group 0 capture its state at a random moment. Sets `taken` when it is read.
void plan_backup(SimWorld& world, std::optional<SimBackup>& taken);
/// Restores the backup that `world` starts from, and checks the restored state.
void restore_backup(SimWorld& world, StateMachine& machine);

}  // namespace raftkit::testing
