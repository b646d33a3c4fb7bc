// Functions that decide when free heap memory returns to the operating system.
#pragma once

namespace kvstore::platform {

/// Best effort. The call can take milliseconds, so the network thread should not make it.
void trim_heap();

/// Keeps the allocator from holding much freed memory. Call it before any thread is started.
void keep_heap_small();

/// Lets the allocator keep some freed memory for reuse. Call it before any thread is started.
void keep_heap_for_reuse();

}  // namespace kvstore::platform
