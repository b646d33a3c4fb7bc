// The installation of a seed, and the cluster ID that is derived from its digest.
#pragma once

#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit::assembly {

/// Calls Seed::install, and returns the ID of the cluster that would have the ID `unseeded` without
/// a seed. Errors: those of Seed::install · state_machine_failed: it threw, or left a state machine
/// on disk at another index than the seed's.
[[nodiscard]] Result<ClusterId> install_seed(const Seed& seed,
                                             StateMachine& state_machine,
                                             const MembershipPtr& founders,
                                             ClusterId unseeded);

/// Returns true if the IDs are equal, or were derived from the same ID, or one was derived from the
/// other, by a seed or by --initial-witnesses. It also returns true for 1 in 65,536 unrelated
/// pairs, so compare member IDs as well.
[[nodiscard]] bool may_differ_only_in_seed(ClusterId left, ClusterId right);

}  // namespace raftkit::assembly
