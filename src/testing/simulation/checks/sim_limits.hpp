// The check that an idle cluster has released all capacity that its limits track.
#pragma once

#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Checks that each node accepts as many concurrent requests as a new node would. Requests that
/// were answered, refused, lost with a connection or abandoned must no longer count against a
/// limit. Call it only while no client sends requests.
void check_limits(SimWorld& world);

}  // namespace raftkit::testing
