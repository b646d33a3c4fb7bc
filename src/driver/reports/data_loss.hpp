// The remedies that errors name when a member may have lost data.
#pragma once

#include <cstdint>
#include <limits>
#include <string>

#include "raftkit/ready.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// The IDs of the writes that store a verdict, and that remove it.
inline constexpr PersistId kLossRecord{std::numeric_limits<std::uint64_t>::max()};
inline constexpr PersistId kVerdictLifted{kLossRecord.value - 2};

[[nodiscard]] inline std::string describe_mismatch(const Member& registered, StoreId found) {
  return "member " + to_string(registered.id) + " is registered with data directory ID " +
         to_hex(registered.store.value) + ", not " + to_hex(found.value);
}

/// Remedies::replace follows it.
inline constexpr const char* kAfterLostEntries =
    ". The member catches up by itself; if it has stopped, start it again. If the verdict stands, "
    "put its newest data directory back. If that is lost, ";
inline constexpr const char* kKeepOnlyCopy =
    ". Keep this data directory, which may hold the only copy: export it, or force a new cluster "
    "from it";
inline constexpr const char* kStopDuplicate =
    ". Stop the process whose data directory is older, and keep both directories until the member "
    "serves again";
inline constexpr const char* kWithdrawVerdict =
    ". At its next start, this member waits until the others accept it. To overrule them, stop "
    "those that are wrong, and start it once with --withdraw-verdict "
    "(NodeOptions::withdraw_verdict)";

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
    "directory. Keep this one until it has caught up",
    nullptr};
inline constexpr const char* kReplaceReplica =
    "check that another member has the data, and replace this replica with `raftkit-ctl remove`, "
    "`erase` and `add-replica`";
inline constexpr Remedies kHostRemedies{
    kReplaceReplica,
    kReplaceReplica,
    " was removed from its group. If the group still works, erase it with `raftkit-ctl erase`",
    " was added as a witness, but was started as a data member. Start the group with "
    "self.is_witness"};

}  // namespace raftkit::driver
