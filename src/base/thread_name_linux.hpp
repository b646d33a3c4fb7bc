// Thread naming on Linux. It is inline because the base library must not reference thread symbols.
#pragma once

#include <pthread.h>
#include <thread>

namespace raftkit::base {

/// Sets the name that `top -H` and debuggers show: at most 15 characters. Best effort.
inline void set_thread_name(std::thread& thread, const char* name) {
  (void)::pthread_setname_np(thread.native_handle(), name);
}

}  // namespace raftkit::base
