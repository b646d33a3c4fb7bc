// Lets a thread see an earlier cluster time than the others do.
#pragma once

#include <cstdint>
#include <optional>

namespace raftkit::base {

/// While it has a value, every ClusterClock::now() on this thread returns that. A compaction filter
/// may hold a clock of its own accord, and must get the time of the flushed state from it.
[[gnu::visibility("default")]] inline std::optional<std::uint64_t>& time_of_thread() {
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a filter has no parameter
  thread_local std::optional<std::uint64_t> time;
  return time;
}

}  // namespace raftkit::base
