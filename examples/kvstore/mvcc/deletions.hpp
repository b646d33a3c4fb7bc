// Large deletions, which take effect at once and are carried out key by key in the background.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// A deletion that is too large to move to the history in one step. The deleted versions remain in
/// the table of current versions, and readers skip them until they have been moved.
struct Deletion {
  std::int64_t revision = 0;
  std::uint32_t next_change = 0;   ///< the next change number within `revision`
  std::string begin;               ///< keys before it have been moved
  std::optional<std::string> end;  ///< as in KeyRange; not stored for a lease
  std::int64_t lease = 0;          ///< if not 0, only keys attached to this lease

  [[nodiscard]] KeyRange range() const {
    return {begin, end ? std::optional<std::string_view>(*end) : std::nullopt};
  }
};

/// Pending deletions, ordered by revision.
using Deletions = std::vector<Deletion>;

// The changes of a large deletion are numbered in the order in which their versions are moved. That
// order differs between members, because a put moves its key ahead of the others. Readers therefore
// sort these changes, and only these, by key. Unused numbers on both sides mark them. After a gap,
// an odd number starts a large deletion and an even number starts other operations.

/// `next` is the first unused number of the revision.
[[nodiscard]] constexpr std::uint32_t first_of_large_deletion(std::uint32_t next) {
  return (next + 1) | 1U;
}
[[nodiscard]] constexpr std::uint32_t first_after_large_deletion(std::uint32_t next) {
  return (next + 2) & ~1U;
}
[[nodiscard]] constexpr bool begins_large_deletion(std::uint32_t number_after_gap) {
  return number_after_gap % 2 == 1;
}

/// Returns the deletion that deleted the version `stored`, or null if the version is still current.
/// The value of `stored` is not used.
[[nodiscard]] const Deletion* find_deletion(const Deletions& deletions, const KeyValueView& stored);

/// Returns the records that replace a version deleted by
/// one of `deletions`: a history record and a change record. `compacted` is the oldest readable
/// revision. A version deleted in that revision gets only the change record. A version deleted
/// earlier gets none.
[[nodiscard]] std::optional<Records> records_of_ended(Deletions& deletions,
                                                      const KeyValueView& ended,
                                                      std::int64_t compacted);

[[nodiscard]] std::string encode(const Deletions& deletions);
[[nodiscard]] std::optional<Deletions> decode_deletions(std::string_view bytes);

}  // namespace kvstore::mvcc
