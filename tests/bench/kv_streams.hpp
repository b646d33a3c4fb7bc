// Load generators for streaming calls: lease renewals and watches.
#pragma once

#include "bench/kv_load.hpp"

namespace raftkit::bench {

/// Each client renews a lease of its own as soon as the renewal before is answered.
[[nodiscard]] LoadResult renew_leases(const LoadOptions& options);

/// The clients put, and all watchers are told of it. The time runs until each has heard everything.
[[nodiscard]] LoadResult watch_puts(const LoadOptions& options);

}  // namespace raftkit::bench
