// Thread naming, which only Linux gets. It is inline because the base library must not reference
// thread symbols.
#pragma once

#include <pthread.h>
#include <thread>

namespace raftkit::base {

/// Sets the name that `top -H` and debuggers show: at most 15 characters. Best effort.
inline void set_thread_name([[maybe_unused]] std::thread& thread,
                            [[maybe_unused]] const char* name) {
#if defined(__linux__) && !defined(RAFTKIT_POSIX)
  (void)::pthread_setname_np(thread.native_handle(), name);
#endif
}

}  // namespace raftkit::base
