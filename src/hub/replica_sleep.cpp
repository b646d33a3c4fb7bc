// When a replica sleeps, and how it wakes. replica.hpp states the rules.
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "core/quorum.hpp"
#include "hub/replica.hpp"

namespace raftkit::hub {

void Replica::set_state(State state) {
  if (state_ == State::awake) {
    context_.rest.fell_asleep(group_);
    since_ = context_.now;
  }
  if (state_ == State::waiting) context_.rest.leave(place_);
  state_ = state;
  if (state == State::awake) context_.rest.woke(group_);
  if (state == State::waiting) place_ = context_.rest.enqueue(group_);
  if (state != State::waiting) static_cast<void>(input());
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

/// A leader needs ticks to stop relying on a witness.
bool Replica::can_end_reliance() const {
  return driver_->relies_on_witness() && core::is_quorum(*driver_->membership(), [&](NodeId voter) {
           return voter == member() || (may_lead(voter) && can_take_over(voter));
         });
}

// --- falling asleep

/// A follower falls asleep only when its leader says so: see on_sleep().
bool Replica::try_to_sleep() {
  if (!deferred_.empty() || !driver_->is_idle() || !may_stay_asleep()) return false;
  if (leads()) {
    const RaftStatus status = driver_->status();
    const bool is_settled = driver_->is_published() && driver_->applied_index() == status.last &&
                            !status.transfer_target && !status.membership->is_joint();
    if (!is_settled || !are_followers_settled(status)) return false;
    notify_all(NoticeKind::sleep, status.last);
  } else if (driver_->soft_state().leader) {
    return false;
  }
  set_state(State::asleep);
  return true;
}

/// One dead host must not keep all groups awake, so members that are not available do not count.
bool Replica::are_followers_settled(const RaftStatus& status) const {
  return std::all_of(status.progress.begin(), status.progress.end(), [&](const auto& follower) {
    if (follower.node == member()) return true;
    const NodeId host = peers_.host_of(follower.node);
    // A member that has never run may not know its group. It could not wake the leader when it
    // starts or can write again, so the leader keeps calling it.
    const Member* described = status.membership->find(follower.node);
    const bool is_newcomer = described == nullptr || described->store == StoreId{0};
    if (!is_newcomer && context_.links.cannot_write(host)) return true;
    if (is_available(follower.node)) {
      const bool awaits_promotion = follower.learner && driver_->options().promote_learners;
      return follower.match == status.last && !awaits_promotion;
    }
    return !is_newcomer || !context_.links.is_heard(host);
  });
}

bool Replica::may_stay_asleep() const {
  const auto leader = driver_->soft_state().leader;
  if (!leader) return !has_quorum(Self::included);
  if (!leads()) {
    const Peer* peer = peers_.find(*leader);
    return peer != nullptr && !peer->is_absent && context_.links.is_heard(peer->host.node);
  }
  if (can_end_reliance()) return false;
  // A single Node knows nothing of sleep, and would campaign without heartbeats.
  const bool has_single_node = std::ranges::any_of(peers_.all(), [this](const Peer& peer) {
    return peer.is_connected && context_.links.is_single_node(peer.host.node);
  });
  return !has_single_node && has_quorum(Self::included) && !needed_successor();
}

bool Replica::can_sleep_through(const Envelope& envelope) const {
  const auto leader = driver_->soft_state().leader;
  if (!leader) return false;
  // The last heartbeats, and their answers, may arrive after the group has fallen asleep.
  if (envelope.term == driver_->term()) {
    return leads() ? std::holds_alternative<HeartbeatResponse>(envelope.message)
                   : std::holds_alternative<HeartbeatRequest>(envelope.message);
  }
  // A follower stays loyal while its leader's host is heard. [thesis §4.2.3]
  const auto* vote = std::get_if<VoteRequest>(&envelope.message);
  return vote != nullptr && vote->kind != VoteKind::transfer && envelope.term > driver_->term() &&
         !leads() && driver_->options().raft.check_quorum;
}

// --- waking

void Replica::doubt() {
  if (state_ == State::asleep) set_state(State::waiting);
}

void Replica::review() {
  if (state_ == State::asleep && !may_stay_asleep()) doubt();
}

void Replica::catch_up() {
  if (std::exchange(is_behind_, false)) doubt();
}

void Replica::on_gap(NodeId host) {
  for (Peer& peer : peers_.all()) {
    if (peer.host.node != host) continue;
    peer.has_refused = false;
    set_absent(peer, false);
    doubt();
    // If `sleep` was lost, this follower would wait for heartbeats in vain, and then campaign.
    if (state_ == State::awake && driver_->soft_state().leader == peer.member)
      notify(peer.member, NoticeKind::wake);
  }
}

void Replica::take_turn() {
  const bool is_hopeless = !driver_->soft_state().leader && may_stay_asleep() && driver_->is_idle();
  if (is_hopeless && !peers_.strangers().empty()) introduce();  // One of them may be the leader.
  is_hopeless ? set_state(State::asleep) : wake(Cause::queue);
}

void Replica::wake(Cause cause) {
  is_quiet_ = false;
  if (state_ == State::awake || state_ == State::ended) return;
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
  const bool is_leader_gone = !may_stay_asleep();
  if (is_leader_gone && options.lease_reads == LeaseReads::off) {
    driver_->abandon_leader();
    if (cause == Cause::caller && !ranks_first())
      driver_->campaign_early(driver::Driver::FirstCampaign::after_jitter);
    return;
  }
  if (cause != Cause::leader) notify(leader, NoticeKind::wake);
  // Without the missed ticks, the election timeout would begin only now. With more than the
  // leader's host was silent for, the follower could break the promise that a lease rests on.
  const std::uint64_t missed = std::min({context_.links.silent_ticks(peers_.host_of(leader)),
                                         context_.now - since_,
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
    input().campaign_early(driver::Driver::FirstCampaign::now);
}

}  // namespace raftkit::hub
