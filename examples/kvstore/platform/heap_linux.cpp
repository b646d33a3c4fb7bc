#include <malloc.h>

#include "platform/heap.hpp"

namespace kvstore::platform {

void trim_heap() {
#ifdef __GLIBC__  // musl has no such call, and releases free memory by itself.
  ::malloc_trim(0);
#endif
}

void tune_heap([[maybe_unused]] const MemoryBudget& memory) {
#ifdef __GLIBC__
  // By default glibc returns the pieces of each large response at once, and the next response then
  // pays a page fault for every page.
  const auto kept = static_cast<int>(memory.bytes(Share::kFreeHeap, std::size_t{16} << 20));
  // NOLINTBEGIN(concurrency-mt-unsafe): called at the start
  ::mallopt(M_TRIM_THRESHOLD, kept);
  ::mallopt(M_MMAP_THRESHOLD, memory.limit_bytes ? kept / 6 : kept);
  // Otherwise each reader thread keeps its largest response in an arena of its own.
  if (memory.limit_bytes) ::mallopt(M_ARENA_MAX, 2);
    // NOLINTEND(concurrency-mt-unsafe)
#endif
}

}  // namespace kvstore::platform
