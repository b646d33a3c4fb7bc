// The settings and groups that a seed chooses for a simulation of hosts.
#pragma once

#include "testing/hosts/host_fleet.hpp"

namespace raftkit::testing {

/// Limits are small, so that queues, moves, snapshots and refusals happen in a short run.
[[nodiscard]] HostSettings choose_host_settings(base::Random& random);

/// Adds 3 to 5 hosts, of which one may be an old member, and 1 to 8 groups.
void populate(HostWorld& world, HostFleet& fleet);

/// The same for two sites and a witness.
[[nodiscard]] HostSettings choose_site_settings(base::Random& random);
void populate_sites(HostWorld& world, HostFleet& fleet);

}  // namespace raftkit::testing
