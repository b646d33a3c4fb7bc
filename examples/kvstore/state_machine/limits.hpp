// How much one command may take of every member that applies it.
#pragma once

#include <cstddef>
#include <limits>

#include "state_machine/features.hpp"

namespace kvstore {

/// A command is committed before it is applied, and applied again at each start that follows a
/// crash: what it may need has to be known before. Part of the state machine: all members must
/// refuse the same commands.
struct Limits {
  std::size_t deleted_bytes;       ///< keys and values of one range deletion
  std::size_t response_bytes;      ///< keys and values shown to the client
  std::size_t response_key_bytes;  ///< what each shown key counts besides
  std::size_t replaced_bytes;      ///< values that the puts of one transaction replace
};

inline constexpr std::size_t kNoLimit = std::numeric_limits<std::size_t>::max();
/// Also of what is only read. Protobuf cannot encode more than 2 GiB.
inline constexpr std::size_t kMaxResponseBytes = std::size_t{1} << 30;

/// The limits of a command that was proposed at `level`: Command.limits.
[[nodiscard]] constexpr Limits limits_of(Level level) {
  if (level < Level::limits) return {kMaxResponseBytes, kMaxResponseBytes, 0, kNoLimit};
  return {kNoLimit, std::size_t{128} << 20, 128, std::size_t{256} << 20};
}

}  // namespace kvstore
