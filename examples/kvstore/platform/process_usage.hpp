// The memory, file descriptors and start time of this process, for its metrics.
#pragma once

#include <cstdint>

namespace kvstore::platform {

[[nodiscard]] double resident_bytes();
[[nodiscard]] double virtual_bytes();
[[nodiscard]] double open_descriptors();
/// When the process started, in seconds since 1970.
[[nodiscard]] double start_seconds();
/// The bytes that the process has read from files and written to them, or 0 if that is unknown.
[[nodiscard]] std::uint64_t transferred_bytes();

}  // namespace kvstore::platform
