// Damage to the state of replicas, and the operator's part in its repair.
#pragma once

#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Returns whether another voter is whole, and has committed all that `replica` has.
[[nodiscard]] bool has_other_copy(const SimReplica& replica);

/// The group counts as damaged until all of its members are whole.
void note_damage(SimGroup& group);

/// Returns whether some members are damaged, and no member has what any of them needs.
[[nodiscard]] bool is_beyond_repair(SimWorld& world, const SimGroup& group);

/// Requires that the members which have stopped serving say why.
void require_refusals(SimWorld& world, SimGroup& group);

/// Damages the state. Returns false if the replica has none that is whole.
[[nodiscard]] bool damage_replica(SimReplica& replica, SimFault how);

/// Gives the commands that a damaged group needs, and notices when it is whole again.
void tend_damage(SimGroup& group);

/// Spoils all copies, and requires that none serves. The group is of no use afterwards.
void damage_all_copies(SimWorld& world, SimGroup& group);

/// Damages all copies but one, keeps their repairs from ending, and asks for the removal of that
/// one, which must be refused. This comes last.
void remove_last_copy(SimWorld& world, SimGroup& group);

/// Changes one result of one member, and requires that the members find that. This comes last.
void reword_one_result(SimWorld& world, SimGroup& group);

}  // namespace raftkit::testing
