// Listens on the peer port of a member that has no identity yet.
#pragma once

#include <vector>

#include "raftkit/tcp_transport.hpp"

#include "transport/http/handshake.hpp"

namespace raftkit::transport {

/// Blocks for twice the longest pause between a peer's calls, or until a cluster has called a
/// member of its own. Returns one handshake of each cluster. Errors: those of Transport::start().
[[nodiscard]] Result<std::vector<Hello>> await_callers(TcpTransportOptions options);

}  // namespace raftkit::transport
