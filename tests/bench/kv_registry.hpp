// The load of a service registry.
#pragma once

#include "bench/kv_load.hpp"

namespace raftkit::bench {

/// Keeps `options.watchers` instances registered, each with a lease, and has as many watchers. A
/// connection serves ten of both, and a service has ten of both. Each second, a tenth of the leases
/// are renewed and a two-hundredth of the instances are replaced. Each event that a watcher hears
/// is an operation. Its latency counts from the start of the replacement.
[[nodiscard]] LoadResult serve_registry(const LoadOptions& options);

}  // namespace raftkit::bench
