#include "driver/requests/membership_requests.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "core/membership_changer.hpp"
#include "core/quorum.hpp"
#include "driver/driver_calls.hpp"
#include "driver/erase.hpp"
#include "driver/leadership/leader_handover.hpp"
#include "driver/reports/report_exchange.hpp"
#include "driver/requests/peer_urls.hpp"

namespace raftkit::driver {

/// Calls `next` with the handler and a read index once this node has applied all that was committed
/// before: the caller may have made the previous change through another node.
template <class Next>
void MembershipRequests::when_up_to_date(ProposeHandler handler, Next next) {
  if (const auto refused = state_.refusal_of_callers())
    return proposals_.refuse(std::move(handler), *refused);
  requests_.read_membership([this, handler = std::move(handler), next = std::move(next)](
                                error_code code, Index index) mutable {
    if (code == Errc::timed_out) code = Errc::proposal_dropped;
    if (code) return proposals_.refuse(std::move(handler), code);
    next(std::move(handler), index);
  });
}

void MembershipRequests::fail_all() {
  for (Resignation& resignation : std::exchange(resignations_, {}))
    proposals_.refuse(std::move(resignation.handler), Errc::stopped);
  for (Promotion& promotion : std::exchange(promotions_, {}))
    proposals_.refuse(std::move(promotion.handler), Errc::stopped);
}

// --- changes

void MembershipRequests::propose(const MembershipChange& change, ProposeHandler handler) {
  if (const auto refused = state_.refusal_of_callers())
    return proposals_.refuse(std::move(handler), *refused);
  // Before a joint phase has begun or ended, as the case may be, or a member has joined that the
  // change is about, only the leader can tell.
  const Membership& members = *state_.membership();
  const bool can_tell =
      state_.leads() || std::ranges::none_of(change.steps, &MemberStep::must_be_member);
  Result<void> valid;
  if (can_tell && members.is_joint() == change.steps.empty()) {
    const auto changed = core::change_membership(members, change);
    valid = changed ? core::check_growth(members, changed->membership) : changed.error();
  }
  if (valid) valid = check_copies(change);
  if (!valid) return proposals_.refuse(std::move(handler), valid.error().code());
  // The others may commit this member's removal and disconnect before it sees the entry. A command
  // that it had forwarded meanwhile would get no refusal, and end with commit_unknown.
  const bool removes_self = std::ranges::any_of(change.steps, [this](const MemberStep& step) {
    return step.operation == MemberOperation::remove && step.member.id == state_.options().raft.id;
  });
  proposals_.add(
      {EntryType::membership, encode(change)}, std::move(handler), {.is_barrier = removes_self});
}

/// Nodes 2 and 3 are fetching their states from node 1, and an operator removes node 1. (C3)
Result<void> MembershipRequests::check_copies(const MembershipChange& change) const {
  if (!state_.leads() || change.steps.empty()) return {};
  const auto changed = core::change_membership(*state_.membership(), change);
  if (!changed) return {};
  // A witness that has never run would not elect the last data member, even if it starts. (W13)
  const auto can_vote = [&](NodeId voter) {
    const Member* member = changed->membership.find(voter);
    if (member != nullptr && member->is_witness && member->store == StoreId{0}) return false;
    return reports_.health_of(voter).condition != Condition::failed;
  };
  const bool shrinks = changed->membership.voters.size() < state_.membership()->voters.size();
  if (shrinks && !core::is_quorum(changed->membership, can_vote)) return Errc::not_caught_up;

  bool loses_copy = false;
  bool leaves_unsound = false;
  for (const ProgressStatus& member : state_.status().progress) {
    if (member.witness) continue;
    const bool stays = member.learner
                           ? changed->membership.contains(member.node)
                           : std::ranges::binary_search(changed->membership.voters, member.node);
    const bool has_state = reports_.health_of(member.node).has_state();
    const bool is_copy =
        has_state && member.match > Index{0} &&
        (member.node == state_.options().self.id || state_.is_connected(member.node));
    if (stays && is_copy) return {};
    loses_copy = loses_copy || is_copy;
    leaves_unsound = leaves_unsound || (stays && !has_state);
  }
  return loses_copy && leaves_unsound ? Errc::not_caught_up : Result<void>();
}

/// The sender has checked the URLs, but another change may have come first.
bool MembershipRequests::are_still_valid(const SmallVector<Proposal, 1>& proposals) const {
  const auto keeps_a_copy = [this](const Proposal& proposal) {
    if (proposal.type != EntryType::membership) return true;
    const auto change = decode_membership_change(proposal.payload);
    return !change || check_copies(*change);
  };
  return !is_overtaken_change(*state_.membership(), proposals, state_.options().may_share_urls) &&
         std::all_of(proposals.begin(), proposals.end(), keeps_a_copy);
}

void MembershipRequests::request_change(MembershipChange change, ProposeHandler handler) {
  if (const auto refused = state_.refusal_of_callers())
    return proposals_.refuse(std::move(handler), *refused);
  if (!sets_peer_urls(*state_.membership(), change))
    return hand_over_and_change(std::move(change), std::move(handler));
  when_up_to_date(std::move(handler),
                  [this, change = std::move(change)](ProposeHandler done, Index) mutable {
                    const auto checked = check_peer_urls(
                        *state_.membership(),
                        change,
                        [this](const std::string& url) { return ports_.normalize_peer_url(url); },
                        state_.options().may_share_urls);
                    if (!checked) return proposals_.refuse(std::move(done), checked.error().code());
                    hand_over_and_change(std::move(change), std::move(done));
                  });
}

void MembershipRequests::remove(NodeId member, ProposeHandler handler) {
  const auto go_on = [this, member](ProposeHandler done, Index) {
    if (!state_.membership()->contains(member))
      return proposals_.refuse(std::move(done), Errc::peer_not_found);
    request_change({.steps = {{MemberOperation::remove, {.id = member}, true}}}, std::move(done));
  };
  if (state_.membership()->contains(member)) return go_on(std::move(handler), {});
  when_up_to_date(std::move(handler), go_on);
}

/// A leader that committed its own removal could acknowledge it before any remaining voter knows of
/// that. As a follower it hears of the commit only after its successor has synced it.
void MembershipRequests::hand_over_and_change(MembershipChange change, ProposeHandler handler) {
  std::optional<NodeId> successor;
  if (state_.leads() && !state_.refusal_of_callers()) {
    const auto changed = core::change_membership(*state_.membership(), change);
    if (changed && !changed->membership.is_voter(state_.options().raft.id))
      successor = handover_.best_successor(&changed->membership);
  }
  if (!successor) return propose(change, std::move(handler));
  // If the transfer fails, this node proposes the change as the leader.
  requests_.transfer_leadership(
      successor,
      [this, change = std::move(change), handler = std::move(handler)](error_code) mutable {
        const std::uint64_t deadline =
            state_.now() + 2 * std::uint64_t{state_.options().raft.election_timeout_ticks};
        resignations_.push_back({std::move(change), std::move(handler), deadline});
      });
}

/// A new leader drops changes until it has applied an entry of its own term.
void MembershipRequests::tick_resignations() {
  for (Resignation& each : std::exchange(resignations_, {})) {
    if (!state_.has_dispatched_this_term() && state_.now() < each.deadline) {
      resignations_.push_back(std::move(each));
      continue;
    }
    const MembershipChange change = each.change;
    propose(change, [this, waiting = std::move(each)](error_code code, Proposed proposed) mutable {
      if (code == Errc::proposal_dropped && state_.now() < waiting.deadline)
        return resignations_.push_back(std::move(waiting));
      waiting.handler(code, std::move(proposed));
    });
  }
}

// --- promotions

void MembershipRequests::promote(NodeId learner,
                                 ProposeHandler handler,
                                 std::optional<NodeId> replaced) {
  constexpr std::size_t most_promotions = 1'000;
  when_up_to_date(std::move(handler), [this, learner, replaced](ProposeHandler done, Index commit) {
    if (!state_.membership()->contains(learner))
      return proposals_.refuse(std::move(done), Errc::peer_not_found);
    // If this node is the learner, it has just applied all that was committed.
    if (learner == state_.options().raft.id || !state_.membership()->is_learner(learner))
      return propose_promotion(learner, std::move(done), replaced);
    if (promotions_.size() >= most_promotions)
      return proposals_.refuse(std::move(done), Errc::overloaded);
    promotions_.push_back({learner, std::move(done), commit, state_.now(), replaced});
    requests_.ask_for_progress(learner);
  });
}

void MembershipRequests::propose_promotion(NodeId learner,
                                           ProposeHandler handler,
                                           std::optional<NodeId> replaced) {
  MembershipChange change;
  change.steps.push_back({MemberOperation::make_voter, {learner, "", {}, {}, {}}, true});
  if (replaced) {
    change.steps.push_back({MemberOperation::remove, {*replaced}, true});
    change.context = Bytes::copy_of(kSwapContext);
  }
  hand_over_and_change(std::move(change), std::move(handler));
}

/// The learner has an election timeout to reach what was committed at the beginning of it; then it
/// gets a new goal. [thesis §4.2.1]
void MembershipRequests::tick_promotions() {
  const std::uint64_t round = state_.options().raft.election_timeout_ticks;
  std::set<NodeId> awaited;
  erase_over(promotions_, [&](Promotion& each) {
    if (!state_.membership()->is_learner(each.learner)) {  // another change came first
      propose_promotion(each.learner, std::move(each.handler), each.replaced);
      return true;
    }
    const std::uint64_t waited = state_.now() - each.began;
    const bool is_absent = waited >= 2 * round && !state_.is_connected(each.learner);
    const ReportExchange::Known* known = reports_.find(each.learner);
    const MemberHealth health = known == nullptr ? MemberHealth{} : known->health;
    // An older report may be about a failure that has been mended since.
    const bool is_hopeless =
        health.is_hopeless() && known != nullptr && known->heard_at > each.began;
    if (is_hopeless || is_absent || waited >= state_.options().request_timeout_ticks) {
      proposals_.refuse(std::move(each.handler), health.refusal());
      return true;
    }
    if (waited % round == 0) each.goal = std::max(each.goal, state_.status().commit);
    awaited.insert(each.learner);
    return false;
  });
  for (const NodeId learner : awaited)
    requests_.ask_for_progress(learner);
}

/// A state machine at its limit never makes up for the time of its snapshot, so the goal outlasts
/// the attempt.
bool MembershipRequests::has_reached_goal(NodeId learner) {
  std::erase_if(goals_,
                [this](const auto& each) { return !state_.membership()->is_learner(each.first); });
  const Index goal = goals_.try_emplace(learner, state_.applied_index()).first->second;
  const ReportExchange::Known* known = reports_.find(learner);
  return known == nullptr || known->health.works_up_to(goal);
}

/// Only a message that arrives after the request counts: a learner that is frozen would hold up the
/// group as a voter, however much it has stored.
void MembershipRequests::note_progress(const Envelope& envelope) {
  const auto is_sender = [&](const Promotion& each) { return each.learner == envelope.from; };
  if (std::none_of(promotions_.begin(), promotions_.end(), is_sender)) return;
  const ReportExchange::Known* known = reports_.find(envelope.from);
  Index reached;
  if (const auto* answer = std::get_if<VoteResponse>(&envelope.message))
    reached = answer->commit.index;
  for (const ProgressStatus& progress : state_.status().progress) {
    if (progress.node == envelope.from) reached = progress.match;
  }
  erase_over(promotions_, [&](Promotion& each) {
    if (!is_sender(each) || reached < each.goal) return false;
    if (!has_reached_goal(each.learner) || (known != nullptr && envelope.report.empty()))
      return false;
    propose_promotion(each.learner, std::move(each.handler), each.replaced);
    return true;
  });
}

}  // namespace raftkit::driver
