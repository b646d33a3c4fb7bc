#include <malloc.h>

#include "platform/heap.hpp"

namespace kvstore::platform {

void trim_heap() {
#ifdef __GLIBC__  // musl has no such call, and releases free memory by itself.
  ::malloc_trim(0);
#endif
}

}  // namespace kvstore::platform
