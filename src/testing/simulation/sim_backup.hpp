// A backup that one simulated cluster takes and a second one starts from.
#pragma once

#include <cstdint>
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

}  // namespace raftkit::testing
