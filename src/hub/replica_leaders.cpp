// How the leadership of a group moves to the preferred host, and away from a failing disk.
#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "hub/replica.hpp"

namespace raftkit::hub {

bool Replica::may_lead(NodeId node) const {
  const Membership& membership = *driver_->membership();
  return membership.is_voter(node) && !membership.is_witness(node);
}

/// Returns whether this replica may lead, and no available one that may lead outranks it.
bool Replica::ranks_first() const {
  return may_lead(member()) && std::ranges::none_of(peers_.all(), [&](const Peer& peer) {
           return may_lead(peer.member) && is_available(peer.member) &&
                  context_.leaders.outranks(group_, peer.host.node, context_.options.self);
         });
}

bool Replica::outranks_leader() const {
  const auto leader = driver_->soft_state().leader;
  return leader && !leads() && may_lead(member()) &&
         context_.leaders.outranks(group_, context_.options.self, peers_.host_of(*leader));
}

/// A host that restarts again and again must not be given leaders each time.
bool Replica::is_long_heard(NodeId member) const {
  const HubOptions& options = context_.options;
  return context_.links.heard_ticks(peers_.host_of(member)) >=
         std::uint64_t{options.balance_after_timeouts} * options.election_timeout_ticks;
}

void Replica::note_rank() {
  if (!context_.options.balance_leaders || is_claimant_ || !outranks_leader()) return;
  is_claimant_ = true;
  context_.leaders.add_claimant(group_);
}

void Replica::consider_claim() {
  if (!std::exchange(is_claimant_, false) || !outranks_leader()) return;
  note_rank();
  const RaftStatus status = driver_->status();
  const bool has_applied = driver_->applied_index() >= std::exchange(claim_goal_, status.commit);
  const bool is_fit = has_applied && driver_->is_published() && driver_->takes_requests() &&
                      driver_->is_sound() && !driver_->handover().is_stalled() &&
                      !driver_->handover().was_too_slow() && !context_.log.full() &&
                      !context_.log.is_hung();
  if (!is_fit || !status.leader || !is_long_heard(*status.leader) || !ranks_first()) return;
  notify(*status.leader, NoticeKind::claim);
  context_.leaders.claimed();
}

void Replica::on_claim(const Notice& notice) {
  // Proposals wait during a transfer, so the claimant must not have far to go.
  constexpr std::uint64_t most_missing_entries = 1'024;
  if (!context_.options.balance_leaders || !leads() || notice.term != driver_->term()) return;
  const RaftStatus status = driver_->status();
  const auto claimant = std::ranges::find(status.progress, notice.from, &ProgressStatus::node);
  if (claimant == status.progress.end() || status.membership->is_joint()) return;
  const bool keeps_up = claimant->match + most_missing_entries >= status.commit &&
                        !claimant->fetching && !claimant->inflight_full &&
                        claimant->state != ProgressState::snapshot;
  const bool is_better =
      context_.leaders.outranks(group_, peers_.host_of(notice.from), context_.options.self);
  if (keeps_up && is_better && !status.transfer_target && is_long_heard(notice.from))
    hand_over(notice.from, context_.options.balance_after_timeouts);
}

/// A full or hung disk does not stop the beats. Its leaders would refuse the callers of all hosts,
/// or let each of them wait for the stall timeout.
std::optional<NodeId> Replica::needed_successor() const {
  if (!context_.log.is_unfit_to_lead() || !leads()) return std::nullopt;
  std::set<NodeId> writable;
  for (const Peer& peer : peers_.all()) {
    if (can_take_over(peer.member)) writable.insert(peer.member);
  }
  return driver_->handover().successor_among(writable);
}

bool Replica::can_take_over(NodeId voter) const {
  return is_available(voter) && !context_.links.cannot_write(peers_.host_of(voter));
}

void Replica::hand_over(NodeId target, std::uint32_t pause_timeouts) {
  if (context_.now < next_hand_over_) return;
  next_hand_over_ =
      context_.now + std::uint64_t{pause_timeouts} * context_.options.election_timeout_ticks;
  wake(Cause::caller);
  // Only a failed attempt is followed by the pause.
  input().transfer_leadership(target, [this](error_code failed) {
    if (!failed) next_hand_over_ = 0;
  });
}

}  // namespace raftkit::hub
