#include "driver/membership_requests.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "core/membership_changer.hpp"
#include "driver/driver.hpp"
#include "driver/erase.hpp"
#include "driver/peer_urls.hpp"

namespace raftkit::driver {

/// Calls `next` with the handler and a read index once this node has applied all that was committed
/// before: the caller may have made the previous change through another node.
template <class Next>
void MembershipRequests::when_up_to_date(ProposeHandler handler, Next next) {
  if (const auto refused = driver_.refusal_of_callers())
    return proposals_.refuse(std::move(handler), *refused);
  driver_.read_index([this, handler = std::move(handler), next = std::move(next)](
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

void MembershipRequests::request_change(MembershipChange change, ProposeHandler handler) {
  if (const auto refused = driver_.refusal_of_callers())
    return proposals_.refuse(std::move(handler), *refused);
  if (!sets_peer_urls(*driver_.membership(), change))
    return hand_over_and_change(std::move(change), std::move(handler));
  when_up_to_date(
      std::move(handler), [this, change = std::move(change)](ProposeHandler done, Index) mutable {
        const auto checked =
            check_peer_urls(*driver_.membership(), change, [this](const std::string& url) {
              return ports_.normalize_peer_url(url);
            });
        if (!checked) return proposals_.refuse(std::move(done), checked.error().code());
        hand_over_and_change(std::move(change), std::move(done));
      });
}

void MembershipRequests::remove(NodeId member, ProposeHandler handler) {
  const auto propose = [this, member](ProposeHandler done, Index) {
    if (!driver_.membership()->contains(member))
      return proposals_.refuse(std::move(done), Errc::peer_not_found);
    request_change({.steps = {{MemberOperation::remove, {.id = member}, true}}}, std::move(done));
  };
  if (driver_.membership()->contains(member)) return propose(std::move(handler), {});
  when_up_to_date(std::move(handler), propose);
}

/// A leader that committed its own removal could acknowledge it before any remaining voter knows of
/// that. As a follower it hears of the commit only after its successor has synced it.
void MembershipRequests::hand_over_and_change(MembershipChange change, ProposeHandler handler) {
  std::optional<NodeId> successor;
  if (driver_.soft_state().role == Role::leader && !driver_.refusal_of_callers()) {
    const auto changed = core::change_membership(*driver_.membership(), change);
    if (changed && !changed->membership.is_voter(driver_.options().raft.id))
      successor = driver_.handover().best_successor(&changed->membership);
  }
  if (!successor) return driver_.change_membership(change, std::move(handler));
  // If the transfer fails, this node proposes the change as the leader.
  driver_.transfer_leadership(
      successor,
      [this, change = std::move(change), handler = std::move(handler)](error_code) mutable {
        const std::uint64_t deadline =
            now_ + 2 * std::uint64_t{driver_.options().raft.election_timeout_ticks};
        resignations_.push_back({std::move(change), std::move(handler), deadline});
      });
}

/// A new leader drops changes until it has applied an entry of its own term.
void MembershipRequests::tick_resignations() {
  for (Resignation& each : std::exchange(resignations_, {})) {
    if (!driver_.has_dispatched_this_term() && now_ < each.deadline) {
      resignations_.push_back(std::move(each));
      continue;
    }
    const MembershipChange change = each.change;
    driver_.change_membership(
        change, [this, waiting = std::move(each)](error_code code, Proposed proposed) mutable {
          if (code == Errc::proposal_dropped && now_ < waiting.deadline)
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
    if (!driver_.membership()->contains(learner))
      return proposals_.refuse(std::move(done), Errc::peer_not_found);
    // If this node is the learner, it has just applied all that was committed.
    if (learner == driver_.options().raft.id || !driver_.membership()->is_learner(learner))
      return propose_promotion(learner, std::move(done), replaced);
    if (promotions_.size() >= most_promotions)
      return proposals_.refuse(std::move(done), Errc::overloaded);
    promotions_.push_back({learner, std::move(done), commit, now_, replaced});
    driver_.ask_for_progress(learner);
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
  const std::uint64_t round = driver_.options().raft.election_timeout_ticks;
  std::set<NodeId> awaited;
  erase_over(promotions_, [&](Promotion& each) {
    if (!driver_.membership()->is_learner(each.learner)) {  // another change came first
      propose_promotion(each.learner, std::move(each.handler), each.replaced);
      return true;
    }
    const std::uint64_t waited = now_ - each.began;
    const bool is_absent = waited >= 2 * round && !driver_.is_connected(each.learner);
    if (is_absent || waited >= driver_.options().request_timeout_ticks) {
      proposals_.refuse(std::move(each.handler), Errc::not_caught_up);
      return true;
    }
    if (waited % round == 0) each.goal = std::max(each.goal, driver_.status().commit);
    awaited.insert(each.learner);
    return false;
  });
  for (const NodeId learner : awaited)
    driver_.ask_for_progress(learner);
}

/// Only a message that arrives after the request counts: a learner that is frozen would hold up the
/// group as a voter, however much it has stored.
void MembershipRequests::note_progress(const Envelope& envelope) {
  const auto is_sender = [&](const Promotion& each) { return each.learner == envelope.from; };
  if (std::none_of(promotions_.begin(), promotions_.end(), is_sender)) return;
  Index reached;
  if (const auto* answer = std::get_if<VoteResponse>(&envelope.message))
    reached = answer->commit.index;
  for (const ProgressStatus& progress : driver_.status().progress) {
    if (progress.node == envelope.from) reached = progress.match;
  }
  erase_over(promotions_, [&](Promotion& each) {
    if (!is_sender(each) || reached < each.goal) return false;
    propose_promotion(each.learner, std::move(each.handler), each.replaced);
    return true;
  });
}

}  // namespace raftkit::driver
