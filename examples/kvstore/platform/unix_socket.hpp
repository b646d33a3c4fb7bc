// A probe that checks whether a process listens on a Unix domain socket.
#pragma once

#include <sys/socket.h>

namespace kvstore::platform {

/// Returns 0 if a process listens at `address`, ECONNREFUSED if the socket is stale, and otherwise
/// the errno of the attempt. It does not block, even if that process is frozen.
[[nodiscard]] int probe_unix_socket(const sockaddr& address, socklen_t size);

}  // namespace kvstore::platform
