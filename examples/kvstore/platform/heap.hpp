// A function that returns free heap memory to the operating system.
#pragma once

namespace kvstore::platform {

/// Best effort. The call can take milliseconds, so the network thread should not make it.
void trim_heap();

/// Keeps the allocator from holding much freed memory. Call it before any thread is started.
void keep_heap_small();

}  // namespace kvstore::platform
