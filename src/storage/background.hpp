// Where a store has its slow work done.
#pragma once

#include <functional>

namespace raftkit::storage {

/// Takes work to be done later: by a thread, or by a simulated clock.
using Background = std::function<void(std::function<void()>)>;

}  // namespace raftkit::storage
