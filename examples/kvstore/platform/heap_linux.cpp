#include <malloc.h>

#include "platform/heap.hpp"

namespace kvstore::platform {

void trim_heap() {
  ::malloc_trim(0);  // glibc's
}

}  // namespace kvstore::platform
