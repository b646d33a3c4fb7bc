// The options and the state of a TCP socket that differ between operating systems.
#pragma once

namespace kvstore::platform {

/// Disables Nagle's algorithm, and makes the kernel close the connection within a minute after the
/// client's host has become unreachable. Best effort.
void tune_client_socket(int socket);

/// Makes the kernel queue only a few bytes beyond those that are on their way. Best effort.
void limit_send_queue(int socket);

/// Whether the kernel holds written bytes that the other side has not acknowledged yet.
[[nodiscard]] bool has_unacknowledged_bytes(int socket);

}  // namespace kvstore::platform
