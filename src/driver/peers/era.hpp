// The parts of a term that tell a recovered or restored history from the one before it.
#pragma once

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

[[nodiscard]] constexpr Term renewed(Term term) {
  return Term{term.value | kRenewedBit};
}

}  // namespace raftkit::driver
