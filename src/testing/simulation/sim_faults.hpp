// The injection of faults, and their ends.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "testing/simulation/operator/sim_operator.hpp"

namespace raftkit::testing {

/// Every fault records which groups it disturbs; the others must not hold an election.
/// Owner: the simulation.
class SimFaults {
 public:
  SimFaults(SimWorld& world, SimOperator& its_operator) : world_(world), operator_(its_operator) {}

  /// Returns whether the step found something to do.
  bool apply(const SimFaultStep& step);
  /// No fault ends or begins during `wait`, and those that last go on for that much longer.
  void hold(const std::function<void()>& wait);
  /// Each notice about the placement of a replica arrives again, with this chance.
  void repeat_notices(std::uint32_t percent);
  /// Ends all faults.
  void heal();
  void leave_model() { has_left_model_ = true; }
  /// After that: the host is down, mute or deaf until the next heal(), as `choice` says.
  void forsake(SimHost& host, std::uint32_t choice);

  /// Returns the time of the plan, which stands still during hold().
  [[nodiscard]] SimTime plan_time() const { return world_.now() - held_; }
  /// Returns how many kinds of fault have found something to do.
  [[nodiscard]] std::size_t kinds() const { return kinds_.size(); }
  /// Returns whether more was damaged than a cluster is made for: it may stop, and nothing else.
  [[nodiscard]] bool has_left_model() const { return has_left_model_; }

 private:
  using Farewell = SimNetwork::Farewell;
  using Paths = std::function<bool(const SimHost& from, const SimHost& to)>;

  /// A step, and what its numbers choose.
  struct Target : SimFaultStep {
    SimHost& host;
    SimHost& other;
    SimGroup& in;
  };

  [[nodiscard]] SimHost& pick(std::uint32_t choice) const;
  [[nodiscard]] bool inject(const Target& target);
  /// Runs `action` after so much of the plan's time, or in heal().
  void after(SimTime time, SimAction action);
  void run_first();
  void run_due();
  /// Counts a fault in `counter` while it lasts. Calls `end` when the last such fault has ended.
  void count(std::uint32_t& counter, SimTime lasts, SimAction end = {});
  void disturb_all(SimTime lasts);
  void disturb_paths(SimTime lasts);
  /// Disturbs only the groups that cannot do without the host, if nothing else is wrong.
  void disturb_by_loss(const SimHost& host, SimTime lasts);

  // These return whether there was something to do.

  // sim_faults_network.cpp
  bool strike_paths(const Target& target);
  bool strike_connection(const Target& target);
  bool cut(SimTime lasts, const Paths& is_cut);
  [[nodiscard]] SimNetwork::Fault path_fault(SimTime lasts);
  void flap(const Target& target, SimTime left);

  // sim_faults_hosts.cpp
  bool strike_process(const Target& target);
  bool strike_disk(const Target& target);
  bool strike_identity(const Target& target);
  bool change_release(const Target& target);
  bool strike_cluster(const Target& target);
  void cordon(const SimHost& host, bool is_of_zone, SimTime lasts);
  bool lose_hosts(const Target& target);
  bool go_down(SimHost& host, Farewell farewell, SimTime lasts);
  bool set_trap(const Target& target);
  void start_impostor(const SimHost& host, SimHost::Kind kind, SimTime lasts);

  // sim_faults_groups.cpp
  bool strike_members(const Target& target);
  bool strike_replica(const Target& target);
  bool strike_sites(const Target& target);
  bool strike_state(const Target& target);
  bool strike_placement(const Target& target);
  /// Kills the host soon after its replica has stopped serving.
  void kill_during_repair(SimReplica& replica, SimTime lasts);
  bool transfer(const Target& target, SimReplica* by);
  bool join_while_away(const Target& target, SimReplica& leader);
  bool grow_stale_log(const Target& target, SimReplica& leader);
  bool make_bad_request(const Target& target);
  void lose_site(Site site, std::uint32_t manner, SimTime lasts);

  SimWorld& world_;
  SimOperator& operator_;
  std::multimap<SimTime, SimAction> due_;  // by the time of the plan
  SimTime held_{0};
  bool is_holding_ = false;
  std::string victims_;  // of the present step, for the history
  std::set<SimFault> kinds_;
  SimNetwork::Fault last_path_fault_ = 0;
  bool has_left_model_ = false;
};

}  // namespace raftkit::testing
