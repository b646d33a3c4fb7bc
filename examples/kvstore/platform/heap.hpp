// Functions that decide when free heap memory returns to the operating system.
#pragma once

#include "platform/memory_budget.hpp"

namespace kvstore::platform {

/// Best effort. The call can take milliseconds, so the network thread should not make it.
void trim_heap();

/// Sets how much freed memory the allocator keeps for reuse. Call it before any thread is started.
void tune_heap(const MemoryBudget& memory);

}  // namespace kvstore::platform
