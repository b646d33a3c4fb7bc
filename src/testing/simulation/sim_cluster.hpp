// One simulated cluster, from its start to its last check.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "testing/simulation/endings/sim_images.hpp"
#include "testing/simulation/endings/sim_lasting_faults.hpp"
#include "testing/simulation/endings/sim_recovery.hpp"
#include "testing/simulation/endings/sim_returns.hpp"
#include "testing/simulation/placement/sim_cuts.hpp"
#include "testing/simulation/placement/sim_placement.hpp"
#include "testing/simulation/sim_clients.hpp"
#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

/// Owner: the simulation.
class SimCluster {
 public:
  /// `origin` is the backup that the cluster starts from, or null. It must outlive the cluster.
  SimCluster(const SimulationOptions& options, const SimBackup* origin, SimulationReport& report)
      : options_(options), report_(report), world_(options, origin) {}

  /// Adds the outcome and the counts to the report.
  void run();
  /// Returns the backup that the run has taken, unless it was cut short.
  [[nodiscard]] std::optional<SimBackup> backup() const;
  /// All that clients and bystanders saw. Call it once, at the end.
  [[nodiscard]] History take_history();

 private:
  void begin(const SimFaultPlan& plan);
  void join_after_restore(std::uint32_t count);
  void follow(const SimFaultPlan& plan);
  void apply(const SimFaultStep& step);
  [[nodiscard]] bool promises_short_gap() const;
  void check_leaders();
  void allow_leaders(SimFault fault);
  [[nodiscard]] bool goes_on() const { return !world_.is_cut_short() && !faults_.has_left_model(); }
  void finish();
  void run_ending(SimRecovery& recovery);
  void check_replay(const SimGroup& group);
  void count();

  const SimulationOptions& options_;
  SimulationReport& report_;
  SimWorld world_;
  SimOperator operator_{world_};
  SimFaults faults_{world_, operator_};
  SimImages images_{world_, faults_, operator_};
  SimReturns returns_{world_, images_};
  SimLastingFaults lasting_{world_, faults_};
  SimCuts cuts_{world_};
  std::optional<SimPlacement> placement_;
  std::deque<SimClients> clients_;
  std::optional<SimBackup> backup_;
  std::optional<std::size_t> most_leaders_;  // that there may have been; none: not settled yet
};

}  // namespace raftkit::testing
