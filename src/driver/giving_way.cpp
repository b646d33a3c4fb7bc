// How leadership leaves a node that is stalled or has lost its vote.
#include "driver/driver.hpp"

namespace raftkit::driver {

// --- stalls

void Driver::watch_stalls() {
  using Part = StallReport::Part;
  const SoftState state = soft_state();
  // A full log has rules of its own, which do not cover a commit index that cannot be synced.
  const bool log_has_work = is_log_full() ? writes_.is_syncing_change() : !writes_.is_idle();
  // A wait begins only while a leader is known. At the start all nodes may be restoring their
  // state, and the runtime adds ticks to shorten the first election.
  const bool state_machine_has_work =
      applied_ < dispatched_.last.index && (state.leader || state_machine_watch_.waited() > 0);
  for (const auto& report :
       {log_watch_.tick(Part::log, log_has_work),
        state_machine_watch_.tick(Part::state_machine, state_machine_has_work)}) {
    if (!report) continue;
    node_.hold_back(is_stalled());
    ports_.observe_stall(*report);
    ports_.status_changed();
  }
  const bool is_late = log_watch_.is_late() || state_machine_watch_.is_late();
  if (state.role != Role::leader || !is_late || !life_.takes_requests()) return succession_.reset();
  // Node 1 hangs while it syncs the removal of node 4, which is then shut down. Nodes 2 and 3 have
  // applied the removal, and are a quorum without node 1.
  RaftStatus status = node_.status();
  if (auto next = writes_.membership_being_synced()) status.membership = std::move(next);
  const auto successor =
      succession_.tick(status, contacts_.connected(), log_watch_, state_machine_watch_);
  if (!successor) return;
  const bool is_log = log_watch_.is_stalled();
  ports_.observe_stall({is_log ? Part::log : Part::state_machine,
                        StallReport::Stage::handing_over,
                        (is_log ? log_watch_ : state_machine_watch_).waited(),
                        *successor});
  node_.transfer_leadership(*successor);
}

void Driver::watch_slow_leader() {
  if (soft_state().role != Role::leader || !membership()->has_witness() || refusal()) {
    slow_leader_ = {};
    return;
  }
  const std::uint32_t timeout = options_.raft.election_timeout_ticks;
  const auto successor = slow_leader_.tick(status(), contacts_.connected(), timeout);
  if (!successor) return;
  constexpr std::uint64_t slow_timeouts = 300;
  slow_until_ = now_ + slow_timeouts * timeout;
  ports_.observe_stall(
      {StallReport::Part::log, StallReport::Stage::handing_over, timeout, *successor});
  node_.transfer_leadership(*successor);
}

/// The leader cannot see the state machines of the others. If a long command keeps all of them
/// busy, each successor declines and the leader stays.
bool Driver::declines_to_lead() const {
  return log_watch_.is_stalled() || state_machine_watch_.is_late();
}

// --- a leader that has lost its vote

/// `before` is the membership without the entries that were just dispatched.
void Driver::note_departure(const Membership& before) {
  const auto leader = soft_state().leader;
  // In an earlier term the leader may have lost a vote that it has got back since.
  if (!leader || dispatched_.last.term != node_.term()) return;
  if (before.is_voter(*leader) && !membership()->is_voter(*leader))
    departure_ = {*leader, node_.term(), now_};
}

bool Driver::follows_departed_leader() const {
  return departure_ && departure_->term == node_.term() && soft_state().leader.has_value();
}

void Driver::follow_departure() {
  constexpr std::uint64_t hand_over_ticks = 3;
  if (!departure_) return;
  const std::uint64_t elapsed = now_ - departure_->at;
  // The leader named no successor, as older versions do, or the successor did not take over.
  if (elapsed == hand_over_ticks && follows_departed_leader() && !lease_.is_used())
    begin_failover();
  if (elapsed < options_.raft.election_timeout_ticks) return;
  // The transport reports nothing more about a removed peer, so its answers may never come.
  if (!membership()->contains(departure_->leader)) proposals_.on_disconnected(departure_->leader);
  if (!follows_departed_leader()) departure_.reset();
}

void Driver::begin_failover() {
  node_.forget_leader();
  failover_.begin();
  ports_.set_alarm(failover_.draw_wait());
}

}  // namespace raftkit::driver
