// What a simulated cluster must do after the faults of its plan.
#pragma once

#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

/// Owner: the simulation.
class SimRecovery {
 public:
  SimRecovery(SimWorld& world, SimOperator& its_operator, SimFaults& faults)
      : world_(world), options_(world.options), operator_(its_operator), faults_(faults) {}

  /// Ends the faults. Each group must get a leader, commit on all members and serve its clients.
  void serve_again();
  /// Stops the clients. All must be answered, and the members must end with the same state.
  void converge();
  /// Forces a new group from one replica of group 0, while the old replicas keep running. It must
  /// serve alone, also after a restart. The group has two histories then, so this comes last.
  void force_new_group();

 private:
  [[nodiscard]] bool is_plain() const { return !world_.has_hosts() && !options_.witness; }
  void stop_clients();
  void stop_timers();
  /// Returns false if a group has lost what no repair can bring back.
  [[nodiscard]] bool await_repairs();
  void forsake_some(SimGroup& group);
  void commit_everywhere(SimGroup& group);
  void await_service(SimReplica& replica, const char* otherwise);
  void hang_leader(SimGroup& group);
  void compare_states(SimGroup& group);
  void check_timers();
  void await_answers(SimGroup& group);
  void keep_time(SimGroup& group);
  void restart(SimGroup& group, const std::vector<SimHost*>& hosts);
  void check_idle();
  void lose_host();
  void force_owned(SimReplica& survivor);

  SimWorld& world_;
  const SimulationOptions& options_;
  SimOperator& operator_;
  SimFaults& faults_;
};

}  // namespace raftkit::testing
