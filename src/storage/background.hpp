// The executor for a store's slow background work.
#pragma once

#include <functional>

namespace raftkit::storage {

/// Schedules a task to run later, on a thread or on a simulated clock.
using Background = std::function<void(std::function<void()>)>;

}  // namespace raftkit::storage
