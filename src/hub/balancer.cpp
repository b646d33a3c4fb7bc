#include "hub/balancer.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "hub/hosted_replica.hpp"

namespace raftkit::hub {

bool Balancer::may_lead(NodeId node) const {
  const Membership& membership = *replica_.driver().membership();
  return membership.is_voter(node) && !membership.is_witness(node);
}

bool Balancer::ranks_first() const {
  return may_lead(replica_.member()) &&
         std::ranges::none_of(replica_.peers().all(), [&](const Peer& peer) {
           return may_lead(peer.member) && replica_.is_available(peer.member) &&
                  context_.leaders.outranks(
                      replica_.group(), peer.host.node, context_.options.self);
         });
}

bool Balancer::outranks_leader() const {
  const auto leader = replica_.driver().soft_state().leader;
  return leader && !replica_.driver().leads() && may_lead(replica_.member()) &&
         context_.leaders.outranks(
             replica_.group(), context_.options.self, replica_.peers().host_of(*leader));
}

/// A host that restarts again and again must not be given leaders each time.
bool Balancer::is_long_heard(NodeId member) const {
  const HubOptions& options = context_.options;
  return context_.links.heard_ticks(replica_.peers().host_of(member)) >=
         std::uint64_t{options.balance_after_timeouts} * options.election_timeout_ticks;
}

void Balancer::review() {
  constexpr std::uint64_t slow_timeouts = 300;
  const std::uint64_t slow_handovers = replica_.driver().handover().slow_handovers();
  if (std::exchange(slow_handovers_, slow_handovers) != slow_handovers)
    next_claim_ = context_.now + slow_timeouts * context_.options.election_timeout_ticks;
  const NodeId leader = replica_.driver().soft_state().leader.value_or(NodeId{});
  if (leader == leader_ && replica_.driver().membership() == members_) return;
  leader_ = leader;
  members_ = replica_.driver().membership();
  note_rank();
}

void Balancer::note_rank() {
  if (!context_.options.balance_leaders || is_claimant_ || !outranks_leader()) return;
  is_claimant_ = true;
  context_.leaders.add_claimant(replica_.group());
}

void Balancer::consider_claim() {
  if (!std::exchange(is_claimant_, false) || !outranks_leader()) return;
  note_rank();
  const driver::Driver& driver = replica_.driver();
  const RaftStatus status = driver.status();
  const bool has_applied = driver.applied_index() >= std::exchange(claim_goal_, status.commit);
  const bool is_fit = has_applied && driver.is_published() && driver.takes_requests() &&
                      !driver.repairs().is_damaged() && !driver.handover().is_stalled() &&
                      context_.now >= next_claim_ && !context_.log.cannot_write() &&
                      !context_.is_stopping;
  if (!is_fit || !status.leader || !is_long_heard(*status.leader) || !ranks_first()) return;
  replica_.notify(*status.leader, NoticeKind::claim);
  context_.leaders.claimed();
}

void Balancer::on_claim(const Notice& notice) {
  // Proposals wait during a transfer, so the claimant must not have far to go.
  constexpr std::uint64_t most_missing_entries = 1'024;
  if (!context_.options.balance_leaders || !replica_.driver().leads() ||
      notice.term != replica_.driver().term())
    return;
  const RaftStatus status = replica_.driver().status();
  const auto claimant = std::ranges::find(status.progress, notice.from, &ProgressStatus::node);
  if (claimant == status.progress.end() || status.membership->is_joint()) return;
  const bool keeps_up = claimant->match + most_missing_entries >= status.commit &&
                        !claimant->fetching && !claimant->inflight_full &&
                        claimant->state != ProgressState::snapshot;
  const bool is_better = context_.leaders.outranks(
      replica_.group(), replica_.peers().host_of(notice.from), context_.options.self);
  if (keeps_up && is_better && !status.transfer_target && is_long_heard(notice.from))
    hand_over(notice.from, context_.options.balance_after_timeouts);
}

void Balancer::tick() {
  constexpr std::uint32_t pause_timeouts = 3;
  if (const auto successor = needed_successor()) hand_over(*successor, pause_timeouts);
}

/// A full or hung disk does not stop the beats. Its leaders would refuse the callers of all hosts,
/// or let each of them wait for the stall timeout.
std::optional<NodeId> Balancer::needed_successor() const {
  if (!context_.log.is_unfit_to_lead() || !replica_.driver().leads()) return std::nullopt;
  std::set<NodeId> writable;
  for (const Peer& peer : replica_.peers().all()) {
    if (can_take_over(peer.member)) writable.insert(peer.member);
  }
  return replica_.driver().handover().successor_among(writable);
}

bool Balancer::can_take_over(NodeId voter) const {
  return replica_.is_available(voter) &&
         !context_.links.cannot_write(replica_.peers().host_of(voter));
}

void Balancer::hand_over(NodeId target, std::uint32_t pause_timeouts) {
  if (context_.now < next_hand_over_) return;
  next_hand_over_ =
      context_.now + std::uint64_t{pause_timeouts} * context_.options.election_timeout_ticks;
  replica_.wake(HostedReplica::WakeCause::caller);
  // Only a failed attempt is followed by the pause.
  replica_.input().transfer_leadership(target, [this](error_code failed) {
    if (!failed) next_hand_over_ = 0;
  });
}

}  // namespace raftkit::hub
