// The check that an idle cluster has released all capacity that its limits track.
#pragma once

#include <cstddef>
#include <functional>

#include "raftkit/bytes.hpp"

#include "testing/simulation/sim_cluster.hpp"

namespace raftkit::testing {

/// Creates a new command for a node on each call. For the built-in workload, `padding` adds that
/// many bytes.
using SpareCommands = std::function<Bytes(const SimNode&, std::size_t padding)>;

/// Checks that each node accepts as many concurrent requests as a new node would. Requests that
/// were answered, refused, lost with a connection or abandoned must no longer count against a
/// limit. Call it only while no client sends requests.
void check_limits(SimCluster& cluster, const SpareCommands& command);

}  // namespace raftkit::testing
