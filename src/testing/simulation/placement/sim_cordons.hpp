// Operators who cordon hosts without knowing of each other.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

/// Requires that no group needs the hosts that the coordinator has allowed to stop. Owner: the
/// simulation.
class SimCordons {
 public:
  using Stop = std::function<void(SimHost&)>;

  /// It adds the hosts of each cordon to `used`.
  SimCordons(SimWorld& world, std::set<NodeId>& used) : world_(world), used_(used) {}

  /// Asks once for the cordon, and calls `stop` for each host that may stop. Returns false if an
  /// operator has asked for the same one before, because a late order could then end this one.
  bool begin(const std::set<NodeId>& hosts, const Stop& stop);
  void end(const std::set<NodeId>& hosts);
  /// Sends the orders through `layer`, and reads its status.
  void look_after(placement::Placement& layer);
  void check_quorums() const;
  /// Returns whether a cordon may be in force.
  [[nodiscard]] bool is_busy() const { return world_.now() < busy_until_; }

 private:
  struct Cordon {
    placement::Cordon listed;
    Stop stop;
    bool is_sent = false;
    bool is_released = false;
    bool has_ended = false;
  };

  void send(Cordon& cordon, placement::Placement& layer);
  void end_listed(placement::Placement& layer) const;

  SimWorld& world_;
  std::set<NodeId>& used_;
  std::map<std::set<NodeId>, Cordon> cordons_;
  SimTime busy_until_{0};
};

}  // namespace raftkit::testing
