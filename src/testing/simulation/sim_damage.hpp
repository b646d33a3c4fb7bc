// Damage to the state of replicas, and the operator's part in its repair.
#pragma once

#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Returns false, and does nothing, unless the group has another whole copy.
[[nodiscard]] bool damage_replica(SimReplica& replica, SimFault how);

/// Gives the commands that a damaged group needs, and notices when it is whole again.
void tend_damage(SimGroup& group);

/// Spoils all copies, and requires that none serves. The group is of no use afterwards.
void damage_all_copies(SimWorld& world, SimGroup& group);

/// Damages all copies but one, keeps their repairs from ending, and asks for the removal of that
/// one, which must be refused. This comes last.
void remove_last_copy(SimWorld& world, SimGroup& group);

}  // namespace raftkit::testing
