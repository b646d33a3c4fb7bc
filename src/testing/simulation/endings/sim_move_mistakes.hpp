// The end of a simulation in which a move gets a mistyped URL, and a target that cannot restore.
#pragma once

#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

/// Moves a voter of `group` to a new host in three calls, while no other fault lasts:
/// 1. The URL is mistyped. The call must fail.
/// 2. The URL is right, but restore() fails there. The call must end soon, with that error. (C2)
/// 3. The target works. The move must succeed, and only now may the source leave.
void move_with_mistakes(SimWorld& world, SimGroup& group);

}  // namespace raftkit::testing
