// The durable record that a member has lost data, and the remedy for it.
#pragma once

#include <cstdint>
#include <limits>
#include <string>

#include "raftkit/ready.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// A member that has lost acknowledged entries could elect a leader that lacks them, so it must
/// never vote again. It stores one of these IDs as its vote, which every LogStorage can keep, and
/// recover() refuses such a log. On disk: never reuse a value.
inline constexpr NodeId kLostEntries{std::numeric_limits<std::uint64_t>::max()};
inline constexpr NodeId kLostDirectory{kLostEntries.value - 1};
/// The ID of the write that stores it.
inline constexpr PersistId kLossRecord{std::numeric_limits<std::uint64_t>::max()};

[[nodiscard]] inline std::string describe_mismatch(const Member& registered, StoreId found) {
  return "member " + to_string(registered.id) + " is registered with data directory ID " +
         to_hex(registered.store.value) + ", not " + to_hex(found.value);
}

/// Returns how to replace a member. A host's data directory also holds its other groups.
[[nodiscard]] inline std::string how_to_replace(bool is_hosted) {
  return is_hosted ? "remove this replica from its group, erase it with Host::async_erase_group(), "
                     "and add this host to the group again"
                   : "remove it from the cluster and add it again with an empty data directory";
}

}  // namespace raftkit::driver
