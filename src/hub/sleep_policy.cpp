#include "hub/sleep_policy.hpp"

#include <algorithm>
#include <variant>

#include "base/founders.hpp"
#include "core/quorum.hpp"
#include "hub/hosted_replica.hpp"

namespace raftkit::hub {

const driver::Driver& SleepPolicy::driver() const {
  return replica_.driver();
}

void SleepPolicy::enter(State state) {
  if (state_ == State::awake) {
    context_.wake_queue.fell_asleep(replica_.group());
    since_ = context_.now;
  }
  if (state_ == State::waiting) context_.wake_queue.leave(place_);
  state_ = state;
  if (state == State::awake) context_.wake_queue.woke(replica_.group());
  if (state == State::waiting) place_ = context_.wake_queue.enqueue(replica_.group());
}

void SleepPolicy::doubt() {
  if (state_ == State::asleep) enter(State::waiting);
}

void SleepPolicy::review() {
  if (state_ != State::asleep) return;
  // A follower has reported a full disk, and has fallen asleep. Unless it wakes when the disk has
  // room, its leader would count it as failing until the group's next command.
  const auto& reports = driver().reports();
  const bool has_recovered =
      reports.owes_leader_a_report() && reports.health_of(replica_.member()).works();
  if (has_recovered || !may_stay_asleep() || driver().repairs().wants_state()) doubt();
}

void SleepPolicy::catch_up() {
  if (std::exchange(is_behind_, false)) doubt();
}

void SleepPolicy::note_request() {
  if (state_ == State::asleep && driver().leads()) woken_at_ = driver().dispatched();
}

/// A leader that was woken for a few commands needs no round of heartbeats, because its followers
/// have just acknowledged them. A change of the members may have left work for a tick, and only a
/// heartbeat carries the echo of a report. Now and then it takes the tick anyway, so that its
/// periodic work, such as measuring round trips, goes on.
bool SleepPolicy::tick() {
  constexpr std::uint64_t few_entries = 2;
  constexpr std::uint64_t entries_per_tick = 32;
  const auto before = std::exchange(woken_at_, std::nullopt);
  const SnapshotMeta& now = driver().dispatched();
  const bool was_brief =
      before && before->membership == now.membership && now.last.index > before->last.index &&
      now.last.index <= before->last.index + few_entries &&
      now.last.index.value / entries_per_tick == before->last.index.value / entries_per_tick &&
      !driver().reports().is_exchanging();
  return (std::exchange(is_quiet_, true) || was_brief) && may_fall_asleep();
}

/// A follower falls asleep only when its leader says so: see accept().
bool SleepPolicy::may_fall_asleep() const {
  if (!driver().is_idle() || !may_stay_asleep()) return false;
  if (!driver().leads()) return !driver().soft_state().leader;
  const RaftStatus status = driver().status();
  return driver().is_published() && driver().applied_index() == status.last &&
         !status.transfer_target && !status.membership->is_joint() && are_followers_settled(status);
}

bool SleepPolicy::accept(const Notice& notice) {
  const RaftStatus status = driver().status();
  if (status.leader != notice.from || status.term != notice.term) return false;
  const bool is_settled = status.last == notice.index && driver().applied_index() == notice.index &&
                          driver().is_published() && driver().is_idle();
  // A follower that cannot write cannot catch up either. Its host wakes it when that is over.
  const bool is_stuck = context_.links.says_cannot_write() && !driver().has_callers();
  if (!(is_settled || is_stuck) || !may_stay_asleep()) return false;
  is_behind_ = !is_settled;
  since_ = context_.now;
  return true;
}

/// A leader needs ticks to stop relying on a witness.
bool SleepPolicy::can_end_reliance() const {
  return driver().relies_on_witness() && core::is_quorum(*driver().membership(), [&](NodeId voter) {
           return voter == replica_.member() ||
                  (replica_.balancer().may_lead(voter) && replica_.balancer().can_take_over(voter));
         });
}

/// One dead host must not keep all groups awake, so members that are not available do not count.
bool SleepPolicy::are_followers_settled(const RaftStatus& status) const {
  return std::all_of(status.progress.begin(), status.progress.end(), [&](const auto& follower) {
    if (follower.node == replica_.member()) return true;
    const NodeId host = replica_.peers().host_of(follower.node);
    // A member that has never run may not know its group. It could not wake the leader when it
    // starts or can write again, so the leader keeps calling it.
    const Member* described = status.membership->find(follower.node);
    const bool is_newcomer = described == nullptr || described->store == StoreId{0};
    if (!is_newcomer && context_.links.cannot_write(host)) return true;
    if (replica_.is_available(follower.node)) {
      const bool awaits_promotion = follower.learner && driver().options().promote_learners;
      // The leader's verdict lasts for the whole sleep.
      const bool seems_behind = driver().reports().health_of(follower.node).works() &&
                                !driver().distances().is_near(follower.node);
      return follower.match == status.last && !awaits_promotion && !seems_behind;
    }
    return !is_newcomer || !context_.links.is_heard(host);
  });
}

/// Member 1 needs the vote of member 4, which was added but has not started. Member 4 will start
/// without knowing its group, so member 1 must keep calling it. A founder calls the others itself.
bool SleepPolicy::may_get_quorum() const {
  const Membership& members = *driver().membership();
  return core::is_quorum(members, [&](NodeId voter) {
    if (voter == replica_.member() || replica_.is_available(voter)) return true;
    const Member* described = members.find(voter);
    const Peer* peer = replica_.peers().find(voter);
    const bool was_added = driver().knows_up_to() > Index{1} && !base::is_founder(members, voter);
    return was_added && described != nullptr && described->store == StoreId{0} && peer != nullptr &&
           peer->is_absent && context_.links.is_heard(peer->host.node);
  });
}

bool SleepPolicy::may_stay_asleep() const {
  const auto leader = driver().soft_state().leader;
  if (!leader) return !may_get_quorum();
  if (!driver().leads()) {
    const Peer* peer = replica_.peers().find(*leader);
    return peer != nullptr && !peer->is_absent && context_.links.is_heard(peer->host.node);
  }
  if (can_end_reliance()) return false;
  // A single Node knows nothing of sleep, and would campaign without heartbeats.
  const bool has_single_node =
      std::ranges::any_of(replica_.peers().all(), [this](const Peer& peer) {
        return peer.is_connected && context_.links.is_single_node(peer.host.node);
      });
  return !has_single_node && replica_.has_quorum(HostedReplica::Self::included) &&
         !replica_.balancer().needed_successor();
}

bool SleepPolicy::can_sleep_through(const Envelope& envelope) const {
  const auto leader = driver().soft_state().leader;
  if (!leader) return false;
  // The last heartbeats, and their answers, may arrive after the group has fallen asleep.
  if (envelope.term == driver().term()) {
    return driver().leads() ? std::holds_alternative<HeartbeatResponse>(envelope.message)
                            : std::holds_alternative<HeartbeatRequest>(envelope.message);
  }
  // A follower stays loyal while its leader's host is heard. [thesis §4.2.3]
  const auto* vote = std::get_if<VoteRequest>(&envelope.message);
  return vote != nullptr && vote->kind != VoteKind::transfer && envelope.term > driver().term() &&
         !driver().leads() && driver().options().raft.check_quorum;
}

}  // namespace raftkit::hub
