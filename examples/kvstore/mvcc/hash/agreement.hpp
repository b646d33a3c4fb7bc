// The comparison of members' history hashes, which finds members whose data differ.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// A member's response to a request for its HistoryHash at a revision.
struct HashReport {
  std::uint64_t member = 0;
  std::int64_t revision = 0;    ///< the member's newest revision
  std::int64_t compacted = -1;  ///< View::compacted()
  /// Empty if the member has not reached the requested revision, or has compacted it away.
  std::optional<std::uint32_t> hash;
};

/// The state of the member that runs the check. It asks all others for their hash at its own newest
/// revision.
struct HashQuestion {
  HashReport own;
  /// The member's position after all others had answered and it had applied everything committed.
  View::Position afterwards;
  std::size_t member_count = 0;
};

struct Agreement {
  /// The members whose data differ from the majority's. If no majority agrees, these are the
  /// members whose data differ from those of the asking member.
  std::vector<std::uint64_t> differing;
  bool is_majority = false;
  /// The members that could not be compared because of a compaction. They must be asked again.
  std::vector<std::uint64_t> undecided;
};

/// Compares the reports. Each of `others` must have applied everything that was committed when it
/// was asked. A member therefore also differs if its revision is below that of `question.own` or
/// above that of `question.afterwards`.
[[nodiscard]] Agreement compare(const HashQuestion& question, std::span<const HashReport> others);

}  // namespace kvstore::mvcc
