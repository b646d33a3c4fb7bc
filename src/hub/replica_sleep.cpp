// What a replica does when it falls asleep or wakes. SleepPolicy has the rules.
#include <algorithm>
#include <optional>

#include "core/quorum.hpp"
#include "hub/replica.hpp"

namespace raftkit::hub {

void Replica::set_state(State state) {
  sleep_.enter(state);
  if (state != State::waiting) static_cast<void>(input());
}

void Replica::fall_asleep() {
  if (leads()) notify_all(NoticeKind::sleep, driver_->status().last);
  set_state(State::asleep);
}

// --- who is there

bool Replica::is_available(NodeId member) const {
  const Peer* peer = peers_.find(member);
  if (peer == nullptr || !peer->is_connected) return false;
  if (peer->has_refused && !driver_->soft_state().leader) return false;
  return context_.links.is_heard(peer->host.node) || context_.links.is_single_node(peer->host.node);
}

bool Replica::has_quorum(Self self) const {
  return core::is_quorum(*driver_->membership(), [&](NodeId voter) {
    return voter == member() ? self == Self::included : is_available(voter);
  });
}

// --- waking

void Replica::on_gap(NodeId host) {
  for (Peer& peer : peers_.all()) {
    if (peer.host.node != host) continue;
    peer.has_refused = false;
    set_absent(peer, false);
    sleep_.doubt();
    // If `sleep` was lost, this follower would wait for heartbeats in vain, and then campaign.
    if (state() == State::awake && driver_->soft_state().leader == peer.member)
      notify(peer.member, NoticeKind::wake);
  }
}

void Replica::take_turn() {
  const bool is_hopeless =
      !driver_->soft_state().leader && sleep_.may_stay_asleep() && driver_->is_idle();
  if (is_hopeless && !peers_.strangers().empty()) introduce();  // One of them may be the leader.
  is_hopeless ? set_state(State::asleep) : wake(Cause::queue);
}

void Replica::wake(Cause cause) {
  sleep_.note_activity();
  if (state() == State::awake || state() == State::ended) return;
  set_state(State::awake);
  const auto leader = driver_->soft_state().leader;
  if (leads()) return notify_all(NoticeKind::wake);
  if (leader) wake_as_follower(*leader, cause);
  if (driver_->soft_state().leader) return;
  introduce();
  // The replica that wakes another one may be campaigning already.
  if (cause == Cause::queue || cause == Cause::caller) seek_leader();
}

void Replica::wake_as_follower(NodeId leader, Cause cause) {
  const RaftOptions& options = driver_->options().raft;
  const bool is_leader_gone = !sleep_.may_stay_asleep();
  if (is_leader_gone && options.lease_reads == LeaseReads::off) {
    driver_->failover().abandon_leader();
    if (cause == Cause::caller && !ranks_first())
      driver_->failover().campaign_early(driver::Failover::FirstCampaign::after_jitter);
    return;
  }
  if (cause != Cause::leader) notify(leader, NoticeKind::wake);
  // Without the missed ticks, the election timeout would begin only now. With more than the
  // leader's host was silent for, the follower could break the promise that a lease rests on.
  const std::uint64_t missed = std::min({context_.links.silent_ticks(peers_.host_of(leader)),
                                         sleep_.missed_ticks(),
                                         std::uint64_t{options.election_timeout_ticks} + 1});
  for (std::uint64_t tick = 0; tick < missed; ++tick)
    driver_->tick();
}

/// The available voter with the highest rank campaigns at once, and the others only vote. So each
/// group holds one election. If that fails, the election timeout remains.
void Replica::seek_leader() {
  is_campaign_postponed_ =
      std::ranges::any_of(peers_.all(), [this](const Peer& peer) { return awaits_welcome(peer); });
  if (is_campaign_postponed_) return;
  // Only pre-votes that loyal voters ignore cannot disturb a leader that this replica has missed.
  const RaftOptions& options = driver_->options().raft;
  if (options.pre_vote && options.check_quorum && ranks_first() && has_quorum(Self::included))
    input().failover().campaign_early(driver::Failover::FirstCampaign::now);
}

}  // namespace raftkit::hub
