// The durable record that a member has lost data, and the remedies that errors name.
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
/// The member ran with another Member::store than its own log names. It may start with that one.
inline constexpr NodeId kWrongStore{kLostEntries.value - 1};
/// The others know the member by another data directory, whatever this log says.
inline constexpr NodeId kLostDirectory{kLostEntries.value - 2};
/// The others have lost entries that this member holds, and their leader would overwrite them.
inline constexpr NodeId kOnlyCopy{kLostEntries.value - 3};
/// Another process answers at the member's address, so this data directory is a copy.
inline constexpr NodeId kDuplicate{kLostEntries.value - 4};
/// The lowest of these IDs.
inline constexpr NodeId kFirstVerdict = kDuplicate;

/// The ID of the write that stores it.
inline constexpr PersistId kLossRecord{std::numeric_limits<std::uint64_t>::max()};

[[nodiscard]] inline std::string describe_mismatch(const Member& registered, StoreId found) {
  return "member " + to_string(registered.id) + " is registered with data directory ID " +
         to_hex(registered.store.value) + ", not " + to_hex(found.value);
}

inline constexpr const char* kKeepOnlyCopy =
    ". Keep this data directory, which may hold the only copy: export it, or force a new cluster "
    "from it";
inline constexpr const char* kDropDuplicate =
    ". Delete this data directory and add this machine as a new member, or force a new cluster "
    "from it";

/// What errors tell the operator to do. A host's data directory also holds its other groups.
struct Remedies {
  const char* replace;        ///< the member has lost entries
  const char* re_add;         ///< it has lost its data directory
  const char* removed;        ///< follows the member's ID
  const char* not_a_witness;  ///< the same; null: the core's own message is right
};

inline constexpr Remedies kNodeRemedies{
    "remove it from the cluster and add it again with an empty data directory. Keep the old one "
    "until the member has caught up, in case no other member has the data",
    "remove the member from the cluster and add it again",
    " was removed from the cluster. To bring it back, add it again and start it with an empty data "
    "directory",
    nullptr};
inline constexpr const char* kReplaceReplica =
    "if another member has the data, remove this replica from its group, erase it with "
    "Host::async_erase_group(), and add this host to the group again";
inline constexpr Remedies kHostRemedies{
    kReplaceReplica,
    kReplaceReplica,
    " was removed from its group. Erase it with Host::async_erase_group()",
    " was added as a witness, but was started as a data member. Start the group with "
    "self.is_witness"};

}  // namespace raftkit::driver
