// The application of a simulation of hosts, which starts, moves and erases replicas.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "testing/hosts/host_fleet.hpp"

namespace raftkit::testing {

/// Restarts hosts and replicas when their faults are over, and changes the members of each group
/// until its voters are on the hosts of SimGroup::wanted. Owner: the simulation.
class Placement {
 public:
  Placement(HostWorld& world, HostFleet& fleet) : world_(world), fleet_(fleet) {}

  /// Looks at everything now, and then five times a second.
  void start();
  /// Asks a random replica of the group for a change.
  void request(GroupId group, const MembershipChange& change);

  /// Returns whether the group has the wanted voters and no other replica, and no change is under
  /// way.
  [[nodiscard]] bool is_placed(GroupId group) const;
  /// Returns whether every member would still know the newest membership after a crash.
  [[nodiscard]] bool is_remembered(GroupId group) const;
  /// Returns whether the host is a single Node that cannot start, because it is no member yet.
  [[nodiscard]] bool awaits_addition(const SimHost& host) const {
    return world_.settings.are_single_nodes && !added_nodes_.contains(host.id());
  }

 private:
  /// Looks after the replica of `group` that `host` has or should have.
  void look_after(SimHost& host, GroupId group);
  void drop_retired_nodes();
  void retire(SimHost& host, const ReplicaId& replica);
  [[nodiscard]] std::optional<MembershipChange> next_change(GroupId group);
  [[nodiscard]] MembershipChange add_witness(GroupId group, const Member& witness) const;
  [[nodiscard]] std::optional<MembershipChange> settle_learner(GroupId group, NodeId learner) const;
  [[nodiscard]] std::optional<NodeId> unwanted_voter(GroupId group) const;
  void count(GroupId group, const MembershipChange& change);
  void watch_steadiness(GroupId id);

  HostWorld& world_;
  HostFleet& fleet_;
  std::uint64_t next_member_ = 100;
  std::map<GroupId, SimTime> changing_until_;
  std::map<ReplicaId, SimTime> removed_at_;
  std::set<NodeId> added_nodes_;
  std::set<NodeId> retired_nodes_;
};

}  // namespace raftkit::testing
