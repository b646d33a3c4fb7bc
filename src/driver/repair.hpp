// The state of a replica that is not sound.
#pragma once

#include <cstdint>
#include <optional>

#include "raftkit/error.hpp"
#include "raftkit/message.hpp"

namespace raftkit::driver {

/// It exists from the damage until the state is replaced. docs/protocol.md has the rules R1 to R7,
/// and repairs.cpp carries them out. Owner: driver.
struct Repair {
  enum class Stage : std::uint8_t { suspended, asking, received, installing };

  Error cause;
  Stage stage = Stage::suspended;
  /// An older state is refused: the log may not continue it, and its source may not have seen a
  /// verdict yet.
  Index least = {};
  std::optional<NodeId> only_source = {};
  bool is_automatic = false;  ///< no command is needed or was given, so it pauses during a dispute
  std::uint64_t asking_ticks = 0;
  SnapshotMeta state = {};  ///< from Stage::received on
  NodeId source = {};       ///< of that state
};

}  // namespace raftkit::driver
