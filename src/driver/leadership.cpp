// What a leader does beside replicating: leases, promotions, changes of the membership, handing
// over.
#include <algorithm>

#include "core/membership_changer.hpp"
#include "driver/driver.hpp"
#include "driver/erase.hpp"

namespace raftkit::driver {

// --- handing over

void Driver::transfer_leadership(std::optional<NodeId> target, TransferHandler handler) {
  if (!life_.takes_requests()) return handler(Errc::stopped);
  if (is_witness() || (target && membership()->is_witness(*target)))
    return handler(Errc::is_witness);
  if (soft_state().role != Role::leader) return handler(Errc::not_leader);
  if (target == options_.raft.id) return handler({});
  if (!target) target = handover_.best_successor();
  if (!target) return handler(Errc::transfer_aborted);
  if (!membership()->is_voter(*target)) return handler(Errc::peer_not_found);
  handover_.transfer_to(*target);
  transfers_.push_back({options_.raft.id,
                        target,
                        now_ + options_.raft.election_timeout_ticks + 1,
                        std::move(handler)});
}

void Driver::request_leadership(TransferHandler handler) {
  const NodeId self = options_.raft.id;
  const auto leader = soft_state().leader;
  if (!life_.takes_requests()) return handler(Errc::stopped);
  if (is_witness()) return handler(Errc::is_witness);
  if (leader == self) return handler({});
  if (!leader) return handler(Errc::no_leader);
  if (!membership()->is_voter(self)) return handler(Errc::peer_not_found);
  // The leader would refuse proposals for an election timeout, and in vain.
  if (is_log_full() || handover_.declines_to_lead()) return handler(Errc::transfer_aborted);
  node_.transfer_leadership(self);
  transfers_.push_back(
      {*leader, self, now_ + options_.raft.election_timeout_ticks + 1, std::move(handler)});
}

void Driver::settle_transfers() {
  const SoftState state = soft_state();
  erase_over(transfers_, [&](Transfer& transfer) {
    const bool has_moved = state.leader && state.leader != transfer.leader;
    if (!has_moved && now_ < transfer.deadline) return false;
    const bool is_there = has_moved && state.leader == transfer.target;
    transfer.handler(is_there ? error_code{} : make_error_code(Errc::transfer_aborted));
    return true;
  });
  life_.tick(state.role == Role::leader, now_);
}

// --- a leader that has lost its vote

/// `before` is the membership without the entries that were just dispatched.
void Driver::note_departure(const Membership& before) {
  const auto leader = soft_state().leader;
  // In an earlier term the leader may have lost a vote that it has got back since.
  if (!leader || !has_dispatched_this_term()) return;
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

// --- membership

void Driver::change_membership(const MembershipChange& change, ProposeHandler handler) {
  if (const auto refused = refusal_of_callers()) {
    proposals_.refuse(std::move(handler), *refused);
    return;
  }
  // Before a joint phase has begun or ended, as the case may be, or a member has joined that the
  // change is about, only the leader can tell.
  const auto is_strict = [](const MemberStep& step) { return step.must_be_member; };
  const bool can_tell = soft_state().role == Role::leader ||
                        std::none_of(change.steps.begin(), change.steps.end(), is_strict);
  if (can_tell && membership()->is_joint() == change.steps.empty()) {
    const auto changed = core::change_membership(*membership(), change);
    const auto fits = changed ? core::check_growth(*membership(), changed->membership)
                              : Result<void>(changed.error());
    if (!fits) {
      proposals_.refuse(std::move(handler), fits.error().code());
      return;
    }
  }
  if (const auto supported = check_witness_support(change); !supported)
    return proposals_.refuse(std::move(handler), supported.error().code());
  proposals_.add({EntryType::membership, encode(change)}, std::move(handler));
}

/// A learner that got within an election timeout all that was committed at its beginning will, as a
/// voter, not hold up the others. [thesis §4.2.1]
void Driver::promote_learners() {
  if (soft_state().role != Role::leader || refusal()) return;
  const RaftStatus status = node_.status();
  const auto goal = std::exchange(promotion_goal_, status.commit);
  if (!goal || status.membership->is_joint()) return;
  for (const ProgressStatus& progress : status.progress) {
    // One that died with a complete log would hold up the others all the same.
    const bool is_there =
        progress.state == ProgressState::replicate && contacts_.connected().contains(progress.node);
    if (!progress.learner || !is_there || progress.match < *goal) continue;
    MembershipChange change;
    change.steps.push_back({MemberOperation::make_voter, {progress.node, "", {}, {}, {}}, true});
    static_cast<void>(node_.propose_membership_change(change));  // refused: the next time
    return;
  }
}

/// A leader hears from the learner anyway. Any other node sends it a pre-vote request of a past
/// term: nodes of every version refuse that once their pending writes are durable, and the refusal
/// carries their commit index. So the check needs no help from the leader or the transport. Only
/// 0.2.0 with lease reads drops the request: its promotion has to be asked of the leader.
void Driver::ask_for_progress(NodeId learner) {
  if (soft_state().role != Role::follower || !soft_state().leader) return;
  const Term past{node_.term().value - 1};
  std::vector<Envelope> question;
  question.push_back({{}, options_.raft.id, learner, past, VoteRequest{VoteKind::pre_vote, {}, 0}});
  send_now(question);
}

/// Who starts after a member has moved finds it only where the log says; so do all when they move
/// one after the other. Every node that has found it elsewhere notes it, because the leader may not
/// have; only the first makes a difference.
void Driver::record_moves() {
  const auto move = contacts_.next_move(*membership());
  if (!move || !soft_state().leader || is_witness()) return;
  const auto& [node, urls] = *move;
  MembershipChange change;
  change.steps.push_back({MemberOperation::update, {node, "", urls, {}, {}}, false});
  change_membership(change, [](error_code, const Proposed&) {});  // refused: the next time
}

// --- leases [thesis §6.4.1]

/// Before they leave: a lease that begins too early only ends too early.
void Driver::stamp_heartbeats(const std::vector<Envelope>& envelopes) {
  if (!lease_.is_used()) return;
  std::uint64_t newest = 0;
  for (const Envelope& envelope : envelopes) {
    const auto* heartbeat = std::get_if<HeartbeatRequest>(&envelope.message);
    if (heartbeat != nullptr) newest = std::max(newest, heartbeat->read_round);
  }
  if (newest > 0) lease_.sending(newest, ports_.now());
}

/// For the reads that come next. A process that was stopped meanwhile finds its lease over.
void Driver::check_lease() {
  if (lease_.is_used()) node_.hold_lease(lease_.is_held(ports_.now()));
}

bool Driver::is_refused_by_promise(const Envelope& envelope) const {
  const auto* request = std::get_if<VoteRequest>(&envelope.message);
  if (envelope.term < node_.term()) return false;  // the core refuses it, and may say so
  return request != nullptr && request->kind != VoteKind::transfer && lease_.is_used() &&
         promise_.holds(now_);
}

}  // namespace raftkit::driver
