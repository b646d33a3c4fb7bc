// Whether a quiet cluster has given back all that its limits count.
#pragma once

#include <cstddef>
#include <functional>

#include "raftkit/bytes.hpp"

#include "testing/simulation/sim_cluster.hpp"

namespace raftkit::testing {

/// Makes a command for a node, a new one each time; of the built-in workload with so many bytes
/// more.
using SpareCommands = std::function<Bytes(const SimNode&, std::size_t padding)>;

/// What waited and was answered, refused, lost with a connection or given up must not count any
/// more: a node takes as much at once as a new one would. Call it when no client asks for anything.
void check_limits(SimCluster& cluster, const SpareCommands& command);

}  // namespace raftkit::testing
