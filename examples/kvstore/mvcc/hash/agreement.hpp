// Which member holds something else than the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// What a member says when it is asked for its HistoryHash of a revision.
struct HashReport {
  std::uint64_t member = 0;
  std::int64_t revision = 0;    ///< its newest
  std::int64_t compacted = -1;  ///< View::compacted()
  /// Empty: it has not come to that revision, or has compacted it away.
  std::optional<std::uint32_t> hash;
};

/// A member that asks all others for the hash of its own newest revision.
struct HashQuestion {
  HashReport own;
  /// Where it stood when all others had answered, and it had caught up with everything committed.
  View::Position afterwards;
  std::size_t member_count = 0;
};

struct Agreement {
  /// Who holds something else than the majority of the members; without such a majority, than the
  /// member that asks.
  std::vector<std::uint64_t> differing;
  bool is_majority = false;
  /// Members that a compaction overtook: they have to be asked again.
  std::vector<std::uint64_t> undecided;
};

/// Each of `others` must have caught up with everything that was committed when it was asked: so
/// one that has fewer revisions than the member that asks, or more than that member has afterwards,
/// holds something else, too.
[[nodiscard]] Agreement compare(const HashQuestion& question, std::span<const HashReport> others);

}  // namespace kvstore::mvcc
