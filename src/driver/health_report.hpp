// The errors that count as damage, and what the operator is told of repairs and of other members.
#pragma once

#include <cstdint>
#include <string>

#include "raftkit/health.hpp"
#include "raftkit/message.hpp"

namespace raftkit::driver {

/// Returns whether an error of the state machine's worker can be mended with another member's
/// state. Only the stores report corrupt_data and not_found there.
[[nodiscard]] inline bool is_damage(const Error& error) {
  return error == Errc::damaged || error == Errc::corrupt_data || error == Errc::not_found;
}

/// One step, for the operator's log.
struct HealthReport {
  enum class Kind : std::uint8_t {
    damaged,
    damaged_but_serving,
    suspended,
    no_source,
    no_space,
    entries_lost,
    no_entry_source,
    log_whole,
    not_compared,
    installing,
    repaired,
    refused,
    snapshot_damaged,
    disputed,
    peer_failed,
    peer_differs,
    peer_unchecked,
    lineage_missing,
    verdict_stored,
    verdict_stands,
    verdict_lifted,
    verdict_withdrawn,
    member_ahead,
    other_founders,
    rare_heartbeats,
    entry_too_large,
    witness_is_new,  ///< It ignores the candidate `peer`, by the rule W13.
    leader_blocked
  };
  Kind kind = Kind::damaged;
  std::string detail = {};
  NodeId peer = {};  ///< of the kinds that are about another member
};

}  // namespace raftkit::driver
