// The end of a simulation in which placed hosts return with other data than they had.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "testing/simulation/endings/sim_images.hpp"
#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

/// Hosts return empty, at other addresses, with an old image, after a recovery or a restore, or
/// from another cluster. The checks of Raft are off, as for SimImages. Instead, these must hold:
/// - R1: A host erases a replica only if its own history has removed it, or if it is set aside.
/// - R2: A host that has had its chance to hear of a newer history answers only from that.
/// - R3: A quorum of hosts that have lost nothing serves, and regains all replicas by itself.
///
/// Callers append to the spare list of each group all the time. Owner: the simulation.
class SimReturns {
 public:
  SimReturns(SimWorld& world, SimImages& images) : world_(world), images_(images) {}

  void run();

  void on_set_aside(const SimHost& host, const ReplicaId& replica);
  void check_erasure(SimHost& host, const ReplicaId& replica) const;

 private:
  /// What the callers know of a group's present history.
  struct Known {
    std::map<std::uint64_t, std::uint64_t> hashes;  // by the length of the list
    std::map<NodeId, SimTime> answered_at;          // by the host
  };

  void return_empty();
  void return_as_empty_quorum();
  void return_at_swapped_addresses();
  void join_as_other_service();
  void return_to_image();
  void return_after_recovery();
  void cut_one_direction();
  void return_from_earlier_cluster();
  void restore_twice();
  void remove_group();
  void recover(const std::vector<SimHost*>& survivors, GroupId group);

  // what the operator does
  void switch_off(SimHost& host);
  static void switch_on(SimHost& host) { --host.faults.down; }
  void wipe(SimHost& host);
  void change(const placement::ListChange& change);
  /// Returns a host without which each group has a quorum, or null.
  [[nodiscard]] SimHost* choose_victim();
  /// Stops a host of another cluster, and starts it with an empty disk.
  void replace_stranger(SimHost& host);

  // callers and checks
  void call(SimHost& host, GroupId group);
  void renew_sessions(SimReplica& leader, const std::shared_ptr<std::vector<SessionId>>& sessions);
  void pass(SimTime time);
  void await(const char* otherwise, const std::function<bool()>& is_done);
  void require_service();
  void settle();
  [[nodiscard]] bool is_whole(GroupId group) const;
  [[nodiscard]] bool is_removed(SimHost& host, const ReplicaId& replica) const;
  [[nodiscard]] bool is_trusted(const SimHost& host) const;
  /// Returns the replica that leads in the highest term on a host of the cluster, or null.
  [[nodiscard]] const SimReplica* leader_of(GroupId group) const;

  SimWorld& world_;
  SimImages& images_;
  std::vector<SimHost*> hosts_;                              // those that are not lost
  std::map<GroupId, std::shared_ptr<Known>> known_;          // of the groups that the cluster has
  std::set<const SimHost*> strangers_;                       // They belong to another cluster.
  std::map<const SimHost*, SimTime> informed_at_;            // of those that were left behind
  std::set<std::pair<const SimHost*, ReplicaId>> erasable_;  // set aside, or seen as removed
};

}  // namespace raftkit::testing
