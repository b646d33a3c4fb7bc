// A monotonic clock that also advances while the machine is suspended.
#pragma once

#include <cstdint>

namespace raftkit::runtime {

/// Nanoseconds since an arbitrary start. Leases need this clock: with steady_clock, a leader that
/// wakes from a suspension would still trust a lease that has expired.
[[nodiscard]] std::uint64_t boot_clock_nanoseconds();

}  // namespace raftkit::runtime
