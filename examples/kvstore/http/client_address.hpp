// The address of a client, for log lines and for the queue of logins.
#pragma once

#include <string>

#include "raftkit/stream.hpp"

namespace kvstore {

/// Returns the IP address without the port, or "unix" for a Unix domain socket.
[[nodiscard]] std::string client_address(const raftkit::Stream& stream);

}  // namespace kvstore
