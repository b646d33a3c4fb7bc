#include "driver/requests/replica_moves.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "base/random.hpp"
#include "core/quorum.hpp"
#include "driver/driver_calls.hpp"
#include "driver/reports/report_exchange.hpp"
#include "driver/requests/membership_requests.hpp"
#include "driver/requests/peer_urls.hpp"

namespace raftkit::driver {

namespace {

const Member* replica_on(const Membership& membership, NodeId host) {
  const auto found = std::ranges::find(membership.members, host, &Member::host_id);
  return found == membership.members.end() ? nullptr : &*found;
}

MemberStep removal_of(const Member& member) {
  return {MemberOperation::remove, {member.id}, true};
}

/// The last 24 bits of a newcomer's ID are a checksum of the others and of what it is to replace.
/// That is the source's member ID, so that the mark does not fit a later replica on the same host.
/// If the source is removed at once, it is the source's host. Every release keeps an ID, whereas an
/// older one would drop a new field of Member.
NodeId marked_as_successor(NodeId id, NodeId from) {
  constexpr std::uint64_t mask = (1U << 24U) - 1;
  const std::uint64_t drawn = id.value & ~mask;
  return NodeId{drawn | (base::Random(drawn ^ base::Random(from.value).next()).next() & mask) | 1U};
}

/// Returns the learner that an unfinished move from the host `from` has added, or null.
const Member* successor_of(const Membership& membership, NodeId from) {
  const auto found = std::ranges::find_if(membership.members, [&](const Member& each) {
    return membership.is_learner(each.id) && ReplicaMoves::is_successor(membership, each.id, from);
  });
  return found == membership.members.end() ? nullptr : &*found;
}

}  // namespace

void ReplicaMoves::add(MoveRequest request, Handler handler) {
  constexpr std::size_t most_moves = 100;
  if (const auto refused = state_.refusal_of_callers()) return handler(*refused);
  if (moves_.size() >= most_moves) return handler(Errc::overloaded);
  begin_step(moves_.emplace_back(
      Move{std::move(request), std::move(handler), state_.now(), state_.now()}));
}

bool ReplicaMoves::is_successor(const Membership& membership, NodeId member, NodeId from) {
  const Member* source = replica_on(membership, from);
  if (source != nullptr) return marked_as_successor(member, source->id) == member;
  return from != NodeId{0} && membership.is_learner(member) &&
         marked_as_successor(member, from) == member;
}

bool ReplicaMoves::succeeds_another(const Membership& membership, NodeId member, NodeId from) {
  const bool is_addition =
      membership.is_learner(member) && marked_as_successor(member, {}) == member;
  if (is_addition) return from != NodeId{0};
  return std::ranges::any_of(membership.members, [&](const Member& each) {
    return each.host_id() != from && marked_as_successor(member, each.id) == member;
  });
}

void ReplicaMoves::tick() {
  for (Move& move : moves_) {
    if (move.handler && !move.is_busy) begin_step(move);
  }
  moves_.remove_if([](const Move& move) { return !move.handler && !move.is_busy; });
}

void ReplicaMoves::fail_all() {
  for (Move& move : moves_)
    move.handler(Errc::stopped);
}

void ReplicaMoves::begin_step(Move& move) {
  if (move.is_given_up()) return finish(move, Errc::commit_unknown);
  move.is_busy = true;
  requests_.read_membership(
      [this, &move](error_code code, Index) { code ? end_step(move, code) : take_step(move); });
}

void ReplicaMoves::take_step(Move& move) {
  if (move.is_given_up()) return finish(move, Errc::commit_unknown);
  const MembershipPtr members = state_.membership();
  if (members->is_joint()) return end_step(move, Errc::proposal_dropped);
  const Member* source = replica_on(*members, move.from);
  const Member* target = replica_on(*members, move.to.host);
  if (source != nullptr && !members->is_voter(source->id))
    return finish(move, Errc::invalid_argument);
  if (target == nullptr) return add_newcomer(move, source);
  // Both moves would count the one newcomer as their own, and each would remove its source.
  if (succeeds_another(*members, target->id, move.from)) return displace(move, *target, source);
  move.has_seen_newcomer = true;
  if (source != nullptr && (source->is_witness || target->is_witness))
    return finish(move, Errc::already_exists);
  if (target->store == StoreId{0} && !move.has_placed &&
      !std::ranges::is_permutation(target->peer_urls, move.to.peer_urls)) {
    const Member corrected{.id = target->id, .peer_urls = move.to.peer_urls};
    return place(move, {.steps = {{MemberOperation::update, corrected}}});
  }
  if (members->is_learner(target->id)) return promote(move, target->id, source);
  // A witness is a voter before it runs.
  if (target->store == StoreId{0}) return end_step(move, Errc::not_caught_up);
  if (source == nullptr) return finish(move, {});
  // Unless the leader has promoted the learner by itself, this move would only lose a replica.
  if (!state_.options().promote_learners && !is_successor(*members, target->id, move.from))
    return finish(move, Errc::already_exists);
  const bool is_there = target->id == state_.options().self.id || state_.is_connected(target->id);
  requests_.ask_for_progress(target->id);
  const MemberHealth health = reports_.health_of(target->id);
  if (!health.works() || !is_there) return end_step(move, health.refusal());
  membership_requests_.request_change({.steps = {removal_of(*source)}}, after_change(move));
}

void ReplicaMoves::add_newcomer(Move& move, const Member* source) {
  // Removing the learner calls a move off. A later move from the same host does that, too.
  const Member* earlier = successor_of(*state_.membership(), move.from);
  const bool is_called_off = move.has_seen_newcomer || (move.has_placed && earlier != nullptr);
  if (is_called_off || (source == nullptr && earlier == nullptr && move.from != NodeId{0}))
    return finish(move, Errc::peer_not_found);
  const bool is_witness = source != nullptr && source->is_witness;
  // Only a leader can invite the new witness, so the group must not need its vote to have one.
  const auto stays = [&](NodeId voter) {
    return voter != source->id && (voter == state_.options().raft.id || state_.is_connected(voter));
  };
  if (is_witness && !core::is_quorum(*state_.membership(), stays))
    return end_step(move, Errc::peer_unreachable);
  // Two members cannot have one address, so a dead host's replica must go first.
  const bool takes_address =
      source != nullptr && source->id != state_.options().raft.id &&
      !state_.is_connected(source->id) &&
      std::ranges::find_first_of(source->peer_urls, move.to.peer_urls) != source->peer_urls.end();
  const NodeId replaced = source == nullptr || takes_address ? move.from : source->id;
  // An attempt with an unknown outcome may have been added and removed since, and no ID may come
  // back.
  move.to.id = marked_as_successor(NodeId{base::Random(move.to.id.value).next()}, replaced);
  MembershipChange change{
      .steps = {
          {is_witness ? MemberOperation::make_witness : MemberOperation::make_learner, move.to}}};
  if (is_witness || takes_address) change.steps.push_back(removal_of(*source));
  if (earlier != nullptr) {
    change.steps.insert(change.steps.begin(), removal_of(*earlier));
    change.context = Bytes::copy_of(kSwapContext);  // It may be promoted meanwhile.
  }
  place(move, std::move(change));
}

/// Nothing says whether the other move still has a caller. So its learner gets the time to catch
/// up and to be promoted. Otherwise two callers that repeat their calls would remove each other's
/// learners for ever.
void ReplicaMoves::displace(Move& move, const Member& rival, const Member* source) {
  const bool needs_learner = source != nullptr ? !source->is_witness : move.from == NodeId{0};
  if (!needs_learner || move.has_placed || move.has_seen_newcomer ||
      !state_.membership()->is_learner(rival.id))
    return finish(move, Errc::already_exists);
  if (deserves_time(rival.id)) return end_step(move, {});
  membership_requests_.request_change(
      {.steps = {removal_of(rival)}, .context = Bytes::copy_of(kSwapContext)}, after_change(move));
}

bool ReplicaMoves::deserves_time(NodeId learner) {
  constexpr std::uint64_t idle_timeouts = 2;
  constexpr std::uint64_t most_timeouts = 300;  // for a state machine that may hang
  const std::uint64_t now = state_.now();
  const std::uint64_t timeout = state_.options().raft.election_timeout_ticks;
  std::erase_if(rivals_, [&](const Rival& each) {
    return now > each.last_asked + state_.options().request_timeout_ticks;
  });
  auto rival = std::ranges::find(rivals_, learner, &Rival::id);
  if (rival == rivals_.end())
    rival = rivals_.insert(rival, {learner, state_.applied_index(), now, now});
  rival->last_asked = now;

  requests_.ask_for_progress(learner);
  if (const ReportExchange::Known* known = reports_.find(learner)) {
    if (known->health.awaits_snapshot)
      *rival = {learner, state_.applied_index(), now, rival->last_progress, now};
    if (!known->health.works_up_to(rival->goal))
      rival->last_progress = std::max(rival->last_progress, known->awaited_at());
  } else if (state_.is_connected(learner)) {
    // Without reports, only a leader sees that it has caught up.
    const auto has_caught_up = [&](const ProgressStatus& each) {
      return each.node == learner && each.match >= rival->goal;
    };
    if (std::ranges::none_of(state_.status().progress, has_caught_up)) rival->last_progress = now;
  }
  return now < rival->last_progress + idle_timeouts * timeout &&
         now < rival->since + most_timeouts * timeout;
}

void ReplicaMoves::place(Move& move, MembershipChange change) {
  auto handler = [this, &move](error_code code, const Proposed& proposed) {
    move.has_placed = move.has_placed || !code;
    after_change(move)(code, proposed);
  };
  membership_requests_.request_change(std::move(change), handler);
}

void ReplicaMoves::promote(Move& move, NodeId learner, const Member* source) {
  auto handler = [this, &move, learner](error_code code, const Proposed& proposed) {
    const ReportExchange::Known* known = reports_.find(learner);
    if (code && known != nullptr && code == known->health.error && known->health.is_hopeless() &&
        known->heard_at > move.began)
      return finish(move, code);
    // A snapshot may take any time. An older release does not say whether it gets one.
    const bool progresses = known == nullptr || known->awaited_at() > move.last_progress;
    if (code == Errc::not_caught_up && state_.is_connected(learner) && progresses)
      return end_step(move, {});
    after_change(move)(code, proposed);
  };
  membership_requests_.promote(
      learner, handler, source == nullptr ? std::nullopt : std::optional(source->id));
}

ProposeHandler ReplicaMoves::after_change(Move& move) {
  return [this, &move](error_code code, const Proposed&) {
    // If this node is the one that leaves, it may stop before it sees the end of the joint phase.
    const Membership& members = *state_.membership();
    const Member* target = replica_on(members, move.to.host);
    const Member& self = state_.options().self;
    if (self.host_id() == move.from && !std::ranges::binary_search(members.voters, self.id) &&
        target != nullptr && members.is_voter(target->id))
      return finish(move, {});
    end_step(move, code);
  };
}

/// Even invalid_argument may only mean that another node has just taken the same step.
void ReplicaMoves::end_step(Move& move, error_code code) {
  move.is_busy = false;
  if (!code) move.last_progress = state_.now();
  if (code == Errc::stopped ||
      state_.now() >= move.last_progress + state_.options().request_timeout_ticks)
    move.handler(code);
}

void ReplicaMoves::finish(Move& move, error_code code) {
  move.is_busy = false;
  move.handler(code);
}

}  // namespace raftkit::driver
