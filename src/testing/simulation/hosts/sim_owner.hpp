// The application on a simulated host that owns its replicas.
#pragma once

#include <set>

#include "runtime/group_manager.hpp"
#include "testing/simulation/hosts/sim_replica.hpp"

namespace raftkit::testing {

/// Provides the factory of state machines, and checks what the host starts and erases by itself. It
/// founds groups and restarts replicas that have stopped, and leaves all else to the host.
///
/// Owner: the host's process.
class SimOwner {
 public:
  /// Call it before the manager starts.
  SimOwner(SimWorld& world, SimHost& host, runtime::GroupManager& manager);

  void look_after(const SimGroup& group);
  /// Does nothing while an earlier order for the group is open.
  void order_start(GroupId group, ReplicaOptions options);
  /// Forces a new group from this host's replica, which gets a history of its own.
  void force(GroupId group);
  void check_erasure(const ReplicaId& replica) const;

 private:
  void tune(GroupId group, NodeOptions& options);
  [[nodiscard]] SimReplica& replica_for(GroupId id, const NodeOptions& options) const;

  SimWorld& world_;
  SimHost& host_;
  runtime::GroupManager& manager_;
  std::set<GroupId> ordered_;            // Their orders are not answered yet.
  std::set<const SimReplica*> started_;  // by this process
  std::set<GroupId> forced_;             // Their next start is the forced one.
};

}  // namespace raftkit::testing
