// What the hosts of a simulation must reach after the faults.
#pragma once

#include <optional>
#include <string>

#include "testing/hosts/group_clients.hpp"
#include "testing/hosts/placement.hpp"

namespace raftkit::testing {

/// The liveness checks. Owner: the simulation.
class HostGoals {
 public:
  HostGoals(HostWorld& world, HostFleet& fleet, const Placement& placement, GroupClients& clients)
      : world_(world), fleet_(fleet), placement_(placement), clients_(clients) {}

  /// Runs the simulation until all goals are met without any new request, then until each group
  /// has committed an append, and then until the goals are met again. Fails the run at a deadline.
  void reach();

 private:
  /// The name of a goal that is not met, and the details.
  using Unmet = std::optional<std::string>;

  template <class Goal>
  void run_until(const Goal& goal);
  [[nodiscard]] Unmet unmet(SimTime quiet);
  [[nodiscard]] Unmet unmet_by_probes();
  [[nodiscard]] Unmet unmet_by_group(GroupId group);
  [[nodiscard]] Unmet unmet_by_leader(GroupId group, const SimReplica& leader) const;
  [[nodiscard]] Unmet unmet_by_host(SimHost& host) const;
  [[nodiscard]] bool has_quorum(GroupId group) const;
  [[nodiscard]] bool is_restless(GroupId group) const;

  HostWorld& world_;
  HostFleet& fleet_;
  const Placement& placement_;
  GroupClients& clients_;
};

}  // namespace raftkit::testing
