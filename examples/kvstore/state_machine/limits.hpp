// Limits on the memory that one command may use on each member that applies it.
#pragma once

#include <cstddef>
#include <limits>

#include "state_machine/features.hpp"

namespace kvstore {

class Meter;

/// A command is committed before it is applied, and is applied again at each start after a crash.
/// Its memory use must therefore be bounded in advance. The limits are part of the state machine,
/// because all members must refuse the same commands.
struct Limits {
  std::size_t deleted_bytes;       ///< keys and values of one range deletion
  std::size_t response_bytes;      ///< keys and values returned to the client
  std::size_t response_key_bytes;  ///< overhead charged for each returned key
  std::size_t replaced_bytes;      ///< values that the puts of one transaction replace
  Meter* meter = nullptr;          ///< this member's own limit, if it has one
};

inline constexpr std::size_t kNoLimit = std::numeric_limits<std::size_t>::max();
inline constexpr std::size_t kMaxResponseBytes = std::size_t{1} << 30;
/// The limit on the keys and events in a streamed response. Protobuf cannot decode more than 2 GiB.
inline constexpr std::size_t kMaxMessageBytes = (std::size_t{2} << 30) - (std::size_t{1} << 20);

/// Returns the limits of a command that was proposed at `level`, which Command.limits records.
[[nodiscard]] constexpr Limits limits_of(Level level) {
  if (level < Level::limits) return {kMaxResponseBytes, kMaxResponseBytes, 0, kNoLimit};
  return {kNoLimit, std::size_t{128} << 20, 128, std::size_t{256} << 20};
}

}  // namespace kvstore
