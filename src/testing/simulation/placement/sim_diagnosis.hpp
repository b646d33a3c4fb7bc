// Compares the problems that raftkit-ctl would list with the faults that the simulation has made.
#pragma once

#include <string>

#include "control/cluster_view.hpp"
#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

/// It sends no message and draws no number, so it changes no run. Owner: the simulation.
class SimDiagnosis {
 public:
  explicit SimDiagnosis(SimWorld& world) : world_(world) {}

  /// While a group lacks a working replica, the status must have a problem that is no warning. The
  /// hosts take turns at being asked.
  void check_faults_are_seen();
  /// Returns a problem that some host would list, or nothing.
  [[nodiscard]] std::string any_problem() const;
  /// Returns what raftkit-ctl would see on that host.
  [[nodiscard]] control::ClusterView view_from(SimHost& asked) const;

 private:
  /// Returns why the group lacks a working replica, or nothing.
  [[nodiscard]] std::string fault_of(const SimGroup& group, const control::ClusterView& view) const;

  SimWorld& world_;
  std::uint64_t turn_ = 0;
  SimTime next_check_{0};
};

}  // namespace raftkit::testing
