// What remains of a group after a dangerous command. The commands and the remedies both ask here.
#pragma once

#include <set>

#include "control/cluster_view.hpp"

namespace raftkit::control {

enum class Step : std::uint8_t {
  stop,       ///< The hosts stop for a while.
  erase,      ///< The host deletes its replica, and stays a member.
  remove,     ///< The group removes the host's member.
  add_voter,  ///< The host's learner, or a new witness there, begins to vote.
};

/// Returns a sentence about the voters and copies that remain. No cordoned voter counts as working.
/// Errors: invalid_argument, if the step would end a working quorum, or give up the newest data
/// that can be reached.
[[nodiscard]] Result<std::string> weigh(const ClusterView& view,
                                        GroupId id,
                                        Step step,
                                        const std::set<NodeId>& hosts);
/// Checks that the hosts can stop beside those that are cordoned, and can start again. Errors:
/// invalid_argument.
[[nodiscard]] Result<void> check_stop(const ClusterView& view, const std::set<NodeId>& hosts);
/// Checks that the group needs a recovery, and that `host` is its best survivor. Errors:
/// invalid_argument.
[[nodiscard]] Result<void> check_survivor(const ClusterView& view, GroupId id, NodeId host);
/// Checks that no other host has data that a restore on this one would give up. Errors:
/// invalid_argument.
[[nodiscard]] Result<void> check_restore(const ClusterView& view, GroupId id);

}  // namespace raftkit::control
