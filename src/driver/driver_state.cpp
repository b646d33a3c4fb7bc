#include "driver/driver_state.hpp"

#include <utility>

namespace raftkit::driver {

DriverState::DriverState(const DriverOptions& options, const Recovered& recovered, RawNode node)
    : options_(options),
      node_(std::move(node)),
      dispatched_{recovered.applied_id, recovered.initial.membership},
      applied_(recovered.restore ? Index{0} : dispatched_.last.index),
      contacts_(options.raft.id, *recovered.snapshot.membership),
      is_new_(recovered.initial.hard_state.term <= kBootstrap.term),
      is_sound_(!recovered.lost),
      members_since_(recovered.members_since) {}

EntryId DriverState::last_entry() const {
  const RaftStatus raft = status();
  return {raft.last_term, raft.last};
}

std::optional<Errc> DriverState::refusal() const {
  if (!life_.takes_requests()) return Errc::stopped;
  if (is_log_full()) return Errc::out_of_space;
  return std::nullopt;
}

std::optional<Errc> DriverState::refusal_of_callers() const {
  if (life_.takes_requests() && is_witness()) return Errc::is_witness;
  if (life_.takes_requests() && !is_sound()) return Errc::damaged;
  return refusal();
}

Result<SnapshotMeta> DriverState::state_to_capture() const {
  if (!life_.takes_requests()) return Errc::stopped;
  if (!is_sound()) return Errc::damaged;
  // A member that joins knows no entry and no membership until the leader's snapshot arrives.
  if (dispatched_.last.index == Index{0}) return Errc::not_caught_up;
  return dispatched_;
}

}  // namespace raftkit::driver
