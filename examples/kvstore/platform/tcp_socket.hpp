// The options and the state of a TCP socket that differ between operating systems.
#pragma once

namespace kvstore::platform {

/// Disables Nagle's algorithm, and makes the kernel close the connection within a minute after the
/// client's host has become unreachable. Best effort.
void tune_client_socket(int socket);

/// Whether the kernel holds written bytes that the other side has not acknowledged yet.
[[nodiscard]] bool has_unacknowledged_bytes(int socket);

}  // namespace kvstore::platform
