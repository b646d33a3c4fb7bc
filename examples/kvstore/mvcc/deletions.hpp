// Deletions of many keys that are applied, and not yet carried out key by key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// A deletion of more than is moved to the history at once. The versions that it ended still stand
/// in the table of present ones: readers leave them out until they have been moved.
struct Deletion {
  std::int64_t revision = 0;
  std::uint32_t next_change = 0;   ///< number, within `revision`, of the next change to be recorded
  std::string begin;               ///< what stood before it has been moved
  std::optional<std::string> end;  ///< as in KeyRange; not stored for a lease
  std::int64_t lease = 0;          ///< not 0: only the keys in the range that hang on it

  [[nodiscard]] KeyRange range() const {
    return {begin, end ? std::optional<std::string_view>(*end) : std::nullopt};
  }
};

/// In the order of their revisions.
using Deletions = std::vector<Deletion>;

// The changes of a large deletion get their numbers in the order in which their versions are moved,
// which differs between members: a put moves its key ahead of the others. Readers sort these
// changes, and only these, by key. They recognise them by unused numbers on both sides: after a gap
// an odd number begins a large deletion, and an even one begins other operations.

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

/// Which one ended the version `stored`, whose value does not matter; null: it is present.
[[nodiscard]] const Deletion* find_deletion(const Deletions& deletions, const KeyValueView& stored);

/// What takes the place of a version that one of `deletions` ended: records, as keys and values, in
/// the history and among the changes. `compacted` is the oldest revision that can be seen: what
/// ended there is only a change; what ended before is nothing.
using EndedRecords = std::vector<std::pair<std::string, std::string>>;
[[nodiscard]] std::optional<EndedRecords> records_of_ended(Deletions& deletions,
                                                           const KeyValueView& ended,
                                                           std::int64_t compacted);

[[nodiscard]] std::string encode(const Deletions& deletions);
[[nodiscard]] std::optional<Deletions> decode_deletions(std::string_view bytes);

}  // namespace kvstore::mvcc
