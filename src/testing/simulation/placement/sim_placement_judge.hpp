// The checks of a simulated cluster that places its groups.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/placement/sim_diagnosis.hpp"
#include "testing/simulation/placement/sim_disks.hpp"

namespace raftkit::testing {

/// What the operator has asked of the cluster.
struct SimOrders {
  /// Returns the hosts that are neither lost nor retired.
  [[nodiscard]] std::vector<SimHost*> active(const SimWorld& world) const;
  [[nodiscard]] bool lack_hosts(const SimWorld& world) const;

  std::set<NodeId> retired;
  std::set<NodeId> cordoned;  ///< now or earlier
  bool is_paused = false;
  std::optional<SimTime> paused_at;  ///< when a host first showed it
};

/// Requires that replicas move only with a cause, that calls are served, and that the cluster ends
/// in balance. Owner: the simulation.
class SimPlacementJudge {
 public:
  SimPlacementJudge(SimWorld& world, const SimOrders& orders, SimDisks& disks)
      : world_(world), orders_(orders), disks_(disks) {}

  /// Looks for causes of moves and of delays.
  void watch();
  void note_cause() { has_cause_ = true, busy_at_ = world_.now(); }
  /// The operator has just sent an order to the cluster.
  void note_order();
  [[nodiscard]] bool has_lasting_trouble(NodeId host) const;

  /// A leader has begun to add a replica on `target` to the group.
  void check_move(SimGroup& group, SimHost& target);
  /// Something other than a disk may hold calls up now.
  void excuse_delays() { disturbed_at_ = world_.now(); }
  /// A call has ended. Its budget is five election timeouts if the group has had a
  /// working quorum.
  void check_delay(const SimGroup& group, NodeId host, SimTime began);
  /// Each host must answer for each group that has a quorum, unless a fault is worse than a host
  /// that is down.
  void require_service();
  /// Waits until the cluster says that it has nothing left to do, and checks that this is true.
  void settle();
  [[nodiscard]] bool is_at_rest() const { return !has_cause_; }

 private:
  [[nodiscard]] std::size_t load_of(const SimHost& host) const;
  /// Returns what a host says that the cluster waits for, or nothing.
  [[nodiscard]] std::string waits_for() const;
  [[nodiscard]] bool are_many_down() const;
  [[nodiscard]] bool is_untroubled() const;
  void watch_hosts();
  void allow_moves();
  void watch_quorums();
  void check_places() const;
  void check_leaders() const;

  SimWorld& world_;
  const SimOrders& orders_;
  SimDisks& disks_;
  SimDiagnosis diagnosis_{world_};
  SimTime disturbed_at_{0};
  std::map<GroupId, SimTime> lacked_quorum_at_;
  std::map<NodeId, SimTime> slow_at_;  // when the host's disk was last slow

  struct Trouble {
    SimTime began;
    SimTime last_seen;
  };
  std::map<NodeId, Trouble> troubles_;
  std::map<GroupId, std::size_t> most_voters_;
  SimTime busy_at_{0};
  bool has_cause_ = true;  // for a move, since the cluster was last at rest
  bool may_move_ = true;   // and nothing has held the moves back all that time
};

}  // namespace raftkit::testing
