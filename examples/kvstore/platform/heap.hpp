// A function that returns free heap memory to the operating system.
#pragma once

namespace kvstore::platform {

/// Best effort. The call can take milliseconds, so the network thread should not make it.
void trim_heap();

}  // namespace kvstore::platform
