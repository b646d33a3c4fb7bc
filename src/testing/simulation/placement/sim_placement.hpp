// The operator of a simulated cluster that places its groups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/placement/sim_cordons.hpp"
#include "testing/simulation/placement/sim_disks.hpp"
#include "testing/simulation/placement/sim_placement_judge.hpp"

namespace raftkit::testing {

/// Does only what the manual asks of an operator: it starts and retires hosts, adds groups,
/// cordons hosts and pauses the moves. Owner: the simulation.
class SimPlacement {
 public:
  explicit SimPlacement(SimWorld& world);

  [[nodiscard]] placement::Setup setup_of(SimHost& host) const;
  /// Returns a host that takes calls, or null.
  [[nodiscard]] SimHost* any_host();
  /// Repeats the orders that the list of hosts does not show yet, and lets the judge watch.
  void look_after();

  // These return whether there was something to do.
  /// Without a zone, the host joins the emptiest one.
  bool add_host(std::optional<std::uint32_t> zone);
  bool retire(const SimHost& host);
  bool add_group();
  [[nodiscard]] bool is_retired(NodeId host) const { return orders_.retired.contains(host); }
  /// Returns whether the cluster has stored the hold that must precede an upgrade.
  [[nodiscard]] bool has_held_level() const { return is_level_held_; }
  bool pause();
  void resume() { orders_.is_paused = false; }

  /// Adds the remaining groups, and has the judge wait for the result.
  void settle();

  [[nodiscard]] SimPlacementJudge& judge() { return judge_; }
  [[nodiscard]] SimCordons& cordons() { return cordons_; }

 private:
  [[nodiscard]] placement::ListChange missing_in(const ClusterStatus& status) const;
  void follow_advice(const std::string& reason);
  void enlarge_disks();
  void tend_hold(placement::Placement& layer);

  SimWorld& world_;
  SimOrders orders_;
  SimDisks disks_{world_};
  SimCordons cordons_{world_, orders_.cordoned};
  SimPlacementJudge judge_{world_, orders_, disks_};
  std::uint64_t groups_;
  std::uint64_t first_groups_;  // A restored cluster has only one.
  bool is_level_held_ = false;  // as a host has shown
  SimTime next_order_{0};
  SimTime next_purchase_{0};
};

}  // namespace raftkit::testing
