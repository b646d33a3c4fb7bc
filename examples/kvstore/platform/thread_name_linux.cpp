#include <pthread.h>

#include "platform/thread_name.hpp"

namespace kvstore::platform {

void set_thread_name(std::thread& thread, const char* name) {
  (void)::pthread_setname_np(thread.native_handle(), name);
}

}  // namespace kvstore::platform
