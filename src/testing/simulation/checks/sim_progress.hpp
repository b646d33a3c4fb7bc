// The check that a healthy quorum commits while a fault lasts.
#pragma once

#include <vector>

#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

[[nodiscard]] bool has_healthy_disk(SimHost& host);

/// Returns whether nothing is wrong with the group: all members are connected and follow a leader
/// that has committed an entry of its term, and does not rely on a witness.
[[nodiscard]] bool is_in_step(const SimWorld& world, const SimGroup& group);

/// Lets time pass until each group that owes progress has committed a new write. docs/testing.md
/// says when a group does. Fails the run with `property` if that takes a group longer than `limit`.
/// Returns how long each of them took.
[[nodiscard]] std::vector<milliseconds> require_progress(SimWorld& world,
                                                         SimTime budget,
                                                         const char* property);

}  // namespace raftkit::testing
