// The check that a cluster keeps serving while its leader's disk hangs.
#pragma once

#include <cstdint>

#include "testing/simulation/sim_cluster.hpp"
#include "testing/simulation/sim_limits.hpp"

namespace raftkit::testing {

/// Hangs the log or the state machine of a healthy cluster's leader; `choice` selects which.
/// Requires that another member takes over, that each of the other voters answers a proposal and a
/// read, and that the hung member does not lead again. Does nothing with fewer than three voters.
void check_hung_leader(SimCluster& cluster, const SpareCommands& command, std::uint64_t choice);

}  // namespace raftkit::testing
