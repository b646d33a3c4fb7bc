// The marks of leaders, which tell apart histories whose entries have the same terms and indexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "raftkit/entry.hpp"

namespace raftkit::core {

/// A leader's first entry, with a random number.
struct Mark {
  EntryId entry;
  std::uint32_t number = 0;

  friend bool operator==(const Mark&, const Mark&) = default;
};

/// A lineage is a list of the latest marks: three protocol-buffer varints for each, which are the
/// distances in term (field 1) and index (2) from the previous mark, and the number (3).
inline constexpr std::size_t kMaxMarks = 64;
inline constexpr std::size_t kMaxLineageBytes = kMaxMarks * 27;

[[nodiscard]] Proposal make_mark(std::uint64_t seed, Term term);
[[nodiscard]] std::optional<Mark> mark_of(const Entry& entry);
[[nodiscard]] Bytes extend_lineage(const Bytes& lineage, const Mark& mark);

/// Returns the last mark up to `index`, unless the lineage does not reach back so far.
[[nodiscard]] std::optional<Mark> mark_at(const Bytes& lineage, Index index);

/// What a member knows about the leaders that have written its log.
struct History {
  Bytes lineage;
  Index since;    ///< no mark from this index on is missing, unless the lineage is full
  Index settled;  ///< every member that has come so far must have the same entries up to here
};

/// Returns a mark that proves that the histories differ (H1), if there is any.
[[nodiscard]] std::optional<Mark> find_difference(const History& one, const History& other);

/// Returns whether the lineages reach back far enough to show a fork, and the place of it.
[[nodiscard]] bool are_comparable(const History& one, const History& other);

/// Returns the index of the first mark at which two comparable histories differ.
[[nodiscard]] std::optional<Index> find_fork(const History& one, const History& other);

/// Returns the last settled entry. Its term is too low if its leader wrote no mark.
[[nodiscard]] EntryId last_settled(const History& history);

/// Returns whether the last mark is of `term`, and is settled.
[[nodiscard]] bool has_settled_mark(const History& history, Term term);

}  // namespace raftkit::core
