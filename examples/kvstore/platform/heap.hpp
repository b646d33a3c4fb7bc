// Returns free heap memory to the operating system.
#pragma once

namespace kvstore::platform {

/// Best effort. It can take milliseconds, so the caller should not be the thread of the network.
void trim_heap();

}  // namespace kvstore::platform
