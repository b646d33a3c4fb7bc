// Listens on the peer port of a member that has no identity yet.
#pragma once

#include <optional>

#include "raftkit/tcp_transport.hpp"

#include "transport/http/handshake.hpp"

namespace raftkit::transport {

/// Blocks for twice the longest pause between a peer's calls, or until a member of any cluster has
/// called, and returns its handshake. Errors: those of Transport::start().
[[nodiscard]] Result<std::optional<Hello>> await_first_caller(TcpTransportOptions options);

}  // namespace raftkit::transport
