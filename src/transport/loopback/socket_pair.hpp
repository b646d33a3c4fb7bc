// A pair of connected Unix domain sockets.
#pragma once

#include <array>

#include "raftkit/result.hpp"

namespace raftkit::transport {

/// The descriptors of two stream sockets, which exec closes. The caller owns both.
/// Errors: peer_unreachable, with the system's reason.
[[nodiscard]] Result<std::array<int, 2>> open_socket_pair();

}  // namespace raftkit::transport
