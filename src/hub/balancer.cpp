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
  const auto leader = driver.soft_state().leader;
  const bool is_fit = replica_.is_current(replica_.member()) && driver.is_published() &&
                      driver.takes_requests() && !context_.is_stopping &&
                      !context_.leaders.is_cordoned();
  if (!is_fit || !leader || !is_long_heard(*leader) || !ranks_first()) return;
  replica_.notify(*leader, NoticeKind::claim);
  context_.leaders.claimed();
}

void Balancer::on_claim(const Notice& notice) {
  const driver::Driver& driver = replica_.driver();
  if (!context_.options.balance_leaders || notice.term != driver.term() ||
      !driver.handover().is_good_successor(notice.from) || !is_long_heard(notice.from) ||
      !context_.leaders.outranks(
          replica_.group(), replica_.peers().host_of(notice.from), context_.options.self))
    return;
  replica_.wake(HostedReplica::WakeCause::caller);
  replica_.input().offer_leadership(notice.from, {});
}

void Balancer::tick() {
  if (const auto successor = needed_successor(); successor && replica_.driver().takes_requests())
    replica_.input().handover().leave_to(*successor);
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

}  // namespace raftkit::hub
