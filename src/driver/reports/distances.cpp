#include "driver/reports/distances.hpp"

#include <algorithm>
#include <utility>

#include "driver/reports/report_exchange.hpp"

namespace raftkit::driver {

namespace {

Index match_of(const RaftStatus& status, NodeId member) {
  const auto found = std::ranges::find(status.progress, member, &ProgressStatus::node);
  return found == status.progress.end() ? Index() : found->match;
}

}  // namespace

// --- measuring

void Distances::on_leader_changed() {
  followers_.clear();
  if (!state_.leads()) return;
  for (const Member& each : state_.membership()->members) {
    if (each.id != state_.options().self.id)
      followers_.push_back({each.id, {state_.applied_index()}});
  }
}

void Distances::tick() {
  const std::optional<Index> leaders = applied_by_leader();
  advance(own_, state_.applied_index(), leaders);
  watch_standstill(leaders);
  if (!state_.leads()) return;
  const RaftStatus status = state_.status();
  std::erase_if(followers_,
                [&](const Follower& each) { return !status.membership->contains(each.id); });
  for (const ProgressStatus& each : status.progress) {
    if (each.node == status.id) continue;
    auto follower = std::ranges::find(followers_, each.node, &Follower::id);
    if (follower == followers_.end()) follower = followers_.insert(follower, {each.node, {}});
    advance(follower->round, applied_by(each.node), leaders);
    time_writes(*follower, each.match, status.last);
  }
}

void Distances::advance(Round& round, Index applied, std::optional<Index> leaders) const {
  if (!leaders || applied < round.goal) {
    ++round.ticks;
    return;
  }
  round = {leaders, 0, applied >= *leaders || (round.goal && round.ticks <= timeout())};
}

/// A disk stays slow until it has been quick for five election timeouts. An idle group gives it no
/// chance to show that, so the verdict also ends after 300.
void Distances::time_writes(Follower& follower, Index stored, Index last) const {
  const std::uint64_t timeout_nanoseconds =
      timeout() * state_.options().tick_milliseconds * 1'000'000;
  // What it has missed meanwhile says nothing about its disk.
  if (!state_.is_connected(follower.id)) {
    follower.to_store = last;
    return follower.storing_ticks.reset();
  }
  if (!follower.storing_ticks) {
    if (last == follower.to_store || stored < follower.to_store) return;
    follower.to_store = last;
    follower.storing_ticks = 0;
  }
  if (stored >= follower.to_store) {
    if (*std::exchange(follower.storing_ticks, {}) <= timeout() / 2)
      follower.quick_from =
          std::min(follower.quick_from, follower.slow_at + 5 * timeout_nanoseconds);
  } else if (++*follower.storing_ticks > timeout() / 2) {
    follower.slow_at = ports_.now();
    follower.quick_from = follower.slow_at + 300 * timeout_nanoseconds;
  }
}

/// The replicas cut a backlog into different batches. A follower that is busy with a long one would
/// look hung beside a leader that has only finished a short one.
void Distances::watch_standstill(std::optional<Index> leaders) {
  const Index applied = state_.applied_index();
  const bool has_advanced = std::exchange(applied_, applied) != applied;
  if (working_on_ <= applied || has_advanced) working_on_ = state_.dispatched().last.index;
  const bool is_left = !leaders || *leaders >= std::max(working_on_, applied + 1);
  still_ticks_ = is_left && !has_advanced ? still_ticks_ + 1 : 0;
}

// --- what is known

/// Over a transport that drops reports, only the logs can be compared.
std::optional<Index> Distances::applied_by_leader() const {
  if (state_.leads()) return state_.applied_index();
  const auto leader = state_.soft_state().leader;
  if (!leader || !state_.is_connected(*leader)) return std::nullopt;
  const ReportExchange::Known* known = reports_.find(*leader);
  return known == nullptr ? state_.dispatched().last.index : known->health.applied;
}

Index Distances::applied_by(NodeId member) const {
  if (member == state_.options().self.id) return state_.applied_index();
  const ReportExchange::Known* known = reports_.find(member);
  return known == nullptr ? match_of(state_.status(), member) : known->health.applied;
}

const Distances::Follower* Distances::find(NodeId id) const {
  const auto found = std::ranges::find(followers_, id, &Follower::id);
  return found == followers_.end() ? nullptr : &*found;
}

// --- the definitions

bool Distances::is_current(NodeId member) const {
  return is_near(member) && reports_.health_of(member).works();
}

/// A replica that has lost its leader stays near for the time of an election.
bool Distances::is_near(NodeId member) const {
  const Index applied = applied_by(member);
  const std::optional<Index> leaders = applied_by_leader();
  if ((leaders && applied >= *leaders) || state_.membership()->is_witness(member)) return true;
  const Follower* follower = find(member);
  if (follower == nullptr && member != state_.options().self.id) return false;
  const Round& round = follower == nullptr ? own_ : follower->round;
  return round.ticks <= timeout() &&
         (round.follows_short_one || (round.goal ? applied >= *round.goal : !leaders));
}

bool Distances::makes_progress(NodeId follower) const {
  const ReportExchange::Known* known = reports_.find(follower);
  return known != nullptr && state_.now() <= known->progressed_at + 2 * timeout();
}

bool Distances::is_quick(NodeId follower) const {
  const Follower* found = find(follower);
  return found != nullptr && ports_.now() >= found->quick_from &&
         match_of(state_.status(), follower) > Index{0};
}

}  // namespace raftkit::driver
