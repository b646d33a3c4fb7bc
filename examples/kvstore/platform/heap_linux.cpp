#include <malloc.h>

#include "platform/heap.hpp"

namespace kvstore::platform {

void trim_heap() {
  ::malloc_trim(0);
}

void keep_heap_small() {
  // Otherwise each reader thread keeps its largest response in an arena of its own.
  ::mallopt(M_MMAP_THRESHOLD, 128 << 10);  // NOLINT(concurrency-mt-unsafe): called at the start
  ::mallopt(M_ARENA_MAX, 2);               // NOLINT(concurrency-mt-unsafe): as above
  // The pieces of responses are smaller than that, and the next ones need their memory again.
  ::mallopt(M_TRIM_THRESHOLD, 4 << 20);  // NOLINT(concurrency-mt-unsafe): as above
}

void keep_heap_for_reuse() {
  // By default glibc returns the pieces of each large response at once, and the next response then
  // pays a page fault for every page.
  constexpr int kept_bytes = 16 << 20;
  ::mallopt(M_TRIM_THRESHOLD, kept_bytes);  // NOLINT(concurrency-mt-unsafe): called at the start
  ::mallopt(M_MMAP_THRESHOLD, kept_bytes);  // NOLINT(concurrency-mt-unsafe): as above
}

}  // namespace kvstore::platform
