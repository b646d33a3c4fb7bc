// The parts of a term that tell a recovered or restored history from the one before it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raftkit/types.hpp"

namespace raftkit::driver {

/// A forced group keeps its host's cluster ID and its survivor's member ID, so the old replicas can
/// still reach it. It therefore goes on in the next *era*, which is the upper half of the term. It
/// ignores non-members of an earlier era, so these never learn of its terms.
inline constexpr unsigned kEraShift = 32;

[[nodiscard]] constexpr std::uint64_t era_of(Term term) {
  return term.value >> kEraShift;
}

[[nodiscard]] constexpr Term next_era(Term term) {
  return Term{(era_of(term) + 1) << kEraShift};
}

/// A history with sessions is *renewed* if a restore or a recovery has begun it. Only in such a
/// term does a leader of 0.8.0 draw the IDs of sessions.
inline constexpr std::uint64_t kRenewedBit = std::uint64_t{1} << (kEraShift - 1);

/// The beginning of 2026, in seconds of Unix time.
inline constexpr std::int64_t kFirstSecond = 1'767'225'600;

/// Returns the term in which a restore or a recovery begins, whose data end in `term`. The lost
/// history may have gone on to later terms, which other systems keep as fencing tokens. A group
/// holds fewer elections than one per second, so the seconds since kFirstSecond are above them all.
[[nodiscard]] constexpr Term first_term_after(Term term,
                                              bool has_sessions,
                                              std::int64_t unix_seconds) {
  // A clock that is far ahead must leave terms below the next era.
  constexpr std::int64_t most_seconds = kRenewedBit / 4 * 3;
  const auto seconds = std::clamp<std::int64_t>(unix_seconds - kFirstSecond, 0, most_seconds);
  const std::uint64_t dated =
      (term.value & ~(kRenewedBit - 1)) | static_cast<std::uint64_t>(seconds);
  return Term{std::max(term.value, dated) | (has_sessions ? kRenewedBit : 0)};
}

}  // namespace raftkit::driver
