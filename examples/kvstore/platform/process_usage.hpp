// The memory, file descriptors and start time of this process, for its metrics.
#pragma once

#include <cstdint>

namespace kvstore::platform {

[[nodiscard]] double resident_bytes();
[[nodiscard]] double virtual_bytes();
[[nodiscard]] double open_descriptors();
/// When the process started, in seconds since 1970.
[[nodiscard]] double start_seconds();

}  // namespace kvstore::platform
