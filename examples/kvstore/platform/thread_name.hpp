// Functions that set the name of a thread in the operating system.
#pragma once

#include <thread>

namespace kvstore::platform {

/// Sets the name that `top -H` and debuggers show: at most 15 characters. Best effort.
void set_thread_name(std::thread& thread, const char* name);

}  // namespace kvstore::platform
