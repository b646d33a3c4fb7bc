// The part of a term that fences the replicas which a forced recovery has left behind.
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

}  // namespace raftkit::driver
