// Compares the time of a group's commands with the true time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "driver/ports.hpp"
#include "testing/simulation/sim_clock.hpp"

namespace raftkit::testing {

/// Owner: the simulation.
class SimClusterTime {
 public:
  struct Stamp {
    SimTime true_time;
    std::uint64_t cluster_time = 0;
  };

  /// A leader with a simulated clock writes `batch`, whose entries of `term` it has just appended.
  void appended(const PersistBatch& batch, Term term, SimTime now);
  /// Requires that the time has not outrun the fastest clock since any earlier command.
  void applied(const driver::ApplyBatch& batch);
  /// Returns by how much the latest command is behind the slowest clock that showed `earlier`.
  [[nodiscard]] milliseconds lost_since(const Stamp& earlier) const;

  /// Returns the stamp of the last command that was applied.
  [[nodiscard]] const std::optional<Stamp>& latest() const { return latest_; }

 private:
  std::map<std::pair<Index, Term>, SimTime> appended_at_;
  Index checked_;
  std::uint64_t state_time_ = 0;  // Commands whose true time is unknown advance it too.
  std::optional<Stamp> latest_;
  Stamp tightest_{};  // From it, the fastest clock leads to the earliest time.
};

}  // namespace raftkit::testing
