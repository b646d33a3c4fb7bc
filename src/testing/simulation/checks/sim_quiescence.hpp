// What hosts and groups with a witness must reach by themselves after the faults.
#pragma once

#include "testing/simulation/operator/sim_operator.hpp"

namespace raftkit::testing {

/// Lets time pass until the replicas of each group agree under the best-ranked leader, which relies
/// on no witness, the logs are within their limit, and hosts send nothing but beats. Call it while
/// no client sends requests: a request would hide a group that sleeps by mistake.
/// The rank and the rest are budgets.
void await_quiescence(SimWorld& world, const SimOperator& its_operator);

/// Returns whether the members that are neither lost nor forsaken are a quorum.
[[nodiscard]] bool has_quorum(const SimGroup& group);

/// Returns whether a host still stores a replica that the group has removed.
[[nodiscard]] bool has_left_over(const SimGroup& group);

}  // namespace raftkit::testing
