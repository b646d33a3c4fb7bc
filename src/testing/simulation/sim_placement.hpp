// The operator of a simulated cluster that places its groups, and the checks of that placement.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "testing/simulation/sim_diagnosis.hpp"
#include "testing/simulation/sim_disks.hpp"
#include "testing/simulation/sim_host.hpp"

namespace raftkit::testing {

/// Does only what docs/placement.md asks of an operator: it starts and retires hosts, adds groups,
/// and pauses the moves. Owner: the simulation.
class SimPlacement {
 public:
  explicit SimPlacement(SimWorld& world);

  [[nodiscard]] placement::Setup setup_of(SimHost& host) const;
  /// Returns a host that takes calls, or null.
  [[nodiscard]] SimHost* any_host();
  /// Repeats the orders that the list of hosts does not show yet, and watches for causes of moves.
  void look_after();

  // These return whether there was something to do.
  /// Without a zone, the host joins the emptiest one.
  bool add_host(std::optional<std::uint32_t> zone);
  bool retire(const SimHost& host);
  bool add_group();
  [[nodiscard]] bool is_retired(NodeId host) const { return retired_.contains(host); }
  bool pause();
  void resume() { is_paused_ = false; }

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
  /// Returns the hosts that are neither lost nor retired.
  [[nodiscard]] std::vector<SimHost*> active() const;
  [[nodiscard]] std::size_t load_of(const SimHost& host) const;
  /// Returns what a host says that the cluster waits for, or nothing.
  [[nodiscard]] std::string waits_for() const;
  [[nodiscard]] bool lacks_hosts() const;
  [[nodiscard]] bool are_many_down() const;
  [[nodiscard]] bool is_untroubled() const;
  [[nodiscard]] placement::ListChange missing_in(const ClusterStatus& status) const;
  void note_cause() { has_cause_ = true, busy_at_ = world_.now(); }
  void follow_advice(const std::string& reason);
  void watch_hosts();
  void allow_moves();
  void watch_quorums();
  void check_places() const;
  void check_leaders() const;

  SimWorld& world_;
  SimDisks disks_{world_};
  SimDiagnosis diagnosis_{world_};
  std::uint64_t groups_;
  std::set<NodeId> retired_;
  bool is_paused_ = false;
  std::optional<SimTime> paused_at_;  // when a host first showed it
  SimTime next_order_{0};
  SimTime next_purchase_{0};
  SimTime disturbed_at_{0};
  std::map<GroupId, SimTime> lacked_quorum_at_;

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
