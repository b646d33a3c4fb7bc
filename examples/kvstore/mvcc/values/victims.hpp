// The choice of the value files that a garbage collection empties.
#pragma once

#include <cstdint>
#include <map>
#include <set>

namespace kvstore::mvcc {

struct FileUsage {
  std::uint64_t bytes = 0;
  std::uint64_t live_bytes = 0;  ///< The bytes of the values that records refer to.
};
/// By file number.
using Usage = std::map<std::uint32_t, FileUsage>;

struct CollectionGoal {
  /// The garbage that may remain, relative to the live bytes.
  std::uint64_t garbage_percent = 0;
  /// A smaller file counts as this large, so that tiny files do not accumulate.
  std::uint64_t least_file_bytes = 0;
  /// The disk space for the copies. It takes precedence over `garbage_percent`.
  std::uint64_t most_moved_bytes = 0;
};

/// Returns the files whose live values must be moved to reach `goal`. It prefers the files with the
/// smallest share of live bytes, which free the most disk space for each byte that is copied.
[[nodiscard]] std::set<std::uint32_t> choose_victims(const Usage& usage,
                                                     const CollectionGoal& goal);

}  // namespace kvstore::mvcc
