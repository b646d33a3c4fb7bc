// Marks the threads on which a call must not wait for raftkit.
#pragma once

namespace raftkit::base {

/// Returns the name of the calling thread if it does raftkit's own work, and otherwise null.
[[gnu::visibility("default")]] inline const char*& own_thread() {
  thread_local const char* name = nullptr;
  return name;
}

}  // namespace raftkit::base
