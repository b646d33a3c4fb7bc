// The share of the machine that this process may use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace kvstore::platform {

// Both functions read the limits of cgroups v1 and v2, including those of parent groups. Tests give
// a `root` with their own proc and sys.

/// Returns the number of CPUs that the affinity and the CPU quota allow, which is at least 1.
[[nodiscard]] std::size_t usable_cpus(const std::string& root = "");
[[nodiscard]] std::optional<std::uint64_t> memory_limit_bytes(const std::string& root = "");

/// Such files count towards the memory limit.
[[nodiscard]] bool is_on_tmpfs(const std::string& path);

}  // namespace kvstore::platform
