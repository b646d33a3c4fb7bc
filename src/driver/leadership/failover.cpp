#include "driver/leadership/failover.hpp"

#include <algorithm>

#include "core/quorum.hpp"
#include "driver/leadership/leader_handover.hpp"
#include "driver/log/log_retention.hpp"
#include "driver/reports/report_exchange.hpp"

namespace raftkit::driver {

Failover::Failover(const DriverState& state, const Needs& needs)
    : state_(state),
      node_(needs.node),
      promise_(needs.promise),
      proposals_(needs.proposals),
      handover_(needs.handover),
      reports_(needs.reports),
      retention_(needs.retention),
      probation_(needs.probation),
      ports_(needs.ports),
      random_(state.options().raft.seed ^ state.options().raft.id.value) {}

/// Every voter judges by what it saw itself, so the others stay loyal if only one path is broken.
void Failover::on_peer(const PeerReport& report) {
  const bool is_leader = node_.soft_state().leader == report.peer;
  const bool was_lost = lost_leader_ == report.peer;
  if (report.state == PeerState::connected && was_lost) lost_leader_.reset();
  if (report.state == PeerState::disconnected && is_leader) lost_leader_ = report.peer;
  if (report.state == PeerState::refused && is_leader && was_lost) replace_leader();
}

void Failover::on_leader(std::optional<NodeId> leader) {
  if (leader) campaigns_left_ = 0;
  if (leader) last_leader_ = leader;
  if (lost_leader_ != leader) lost_leader_.reset();
}

// --- a leader that has lost its vote

void Failover::on_members_changed(const Membership& before) {
  const auto leader = node_.soft_state().leader;
  // In an earlier term the leader may have lost a vote that it has got back since.
  if (!leader || !state_.has_dispatched_this_term()) return;
  if (before.is_voter(*leader) && !state_.membership()->is_voter(*leader))
    departure_ = {*leader, node_.term(), state_.now()};
}

bool Failover::follows_departed_leader() const {
  return departure_ && departure_->term == node_.term() && node_.soft_state().leader.has_value();
}

void Failover::tick() {
  constexpr std::uint64_t hand_over_ticks = 3;
  challenge_blocked_leader();
  if (!departure_) return;
  const NodeId leader = departure_->leader;
  const std::uint64_t elapsed = state_.now() - departure_->at;
  // The leader named no successor, as older versions do, or the successor did not take over.
  if (elapsed == hand_over_ticks && follows_departed_leader()) replace_leader();
  if (elapsed < state_.options().raft.election_timeout_ticks) return;
  // The transport reports nothing more about a removed peer, so its answers may never come.
  if (!state_.membership()->contains(leader)) proposals_.on_disconnected(leader);
  if (!follows_departed_leader()) departure_.reset();
}

// --- a blocked leader

/// A promise from before the start may have been made to a later leader.
bool Failover::defies_leader() const {
  const DriverOptions& options = state_.options();
  return !state_.leads() && state_.now() > options.raft.election_timeout_ticks &&
         !promise_.is_inherited(ports_) && !reports_.health_of(options.self.id).cannot_write();
}

bool Failover::is_challenging() const {
  return challenged_at_ != 0 && node_.soft_state().role == Role::pre_candidate &&
         state_.now() < challenged_at_ + state_.options().raft.election_timeout_ticks;
}

void Failover::challenge_blocked_leader() {
  if (!reports_.knows_replaceable_leader()) {
    challenged_at_ = 0;
    return;
  }
  // Without pre-votes, a campaign would depose the leader even if no other one can be elected.
  const RaftOptions& options = state_.options().raft;
  const Membership& members = *state_.membership();
  if (!options.pre_vote || !members.is_voter(options.id) || state_.is_witness() ||
      !node_.soft_state().leader || !reports_.health_of(options.id).works() || !defies_leader())
    return;
  const bool is_paused =
      challenged_at_ != 0 &&
      state_.now() < challenged_at_ + 2 * std::uint64_t{options.election_timeout_ticks};
  // Reads wait during a challenge, so it must have a chance.
  const auto could_vote = [&](NodeId voter) {
    return voter == options.id ||
           (voter != node_.soft_state().leader && state_.is_connected(voter));
  };
  if (is_paused || !core::is_quorum(members, could_vote)) return;
  if (random_.below(options.election_timeout_ticks) != 0) return;
  challenged_at_ = state_.now();
  node_.campaign();
}

// --- campaigning

void Failover::replace_leader() {
  if (state_.options().lease_nanoseconds > 0) return;
  abandon_leader();
  campaigns_left_ = kCampaigns;
  set_alarm(0);
}

void Failover::campaign_early(FirstCampaign first) {
  if (state_.options().lease_nanoseconds > 0 || node_.soft_state().leader) return;
  campaigns_left_ = kCampaigns;
  if (first != FirstCampaign::now) return set_alarm(0);
  alarm();
}

void Failover::alarm() {
  const SoftState state = node_.soft_state();
  if (state.leader || state.role == Role::leader || campaigns_left_ == 0) return;
  if (state_.is_log_full() || handover_.is_stalled() || !state_.is_sound()) return;
  if (promise_.is_inherited(ports_) || probation_.is_waiting()) return;
  // Node 2 fails in restore() and is restarted, again and again. If it campaigned at once each
  // time, it would always be quicker than the members that work.
  if (retention_.files().is_restoring()) return set_alarm(1);
  --campaigns_left_;
  // The others may not have noticed yet, or campaigned at the same moment: then once more. But an
  // election that runs needs the time that two writes take.
  if (state.role != Role::candidate || split_term_ == node_.term()) node_.campaign();
  set_alarm(1U << (kCampaigns - campaigns_left_ - 1));
}

void Failover::on_vote_request(const Envelope& envelope, const VoteRequest& request) {
  if (campaigns_left_ == 0 || envelope.term < node_.term()) return;
  const RaftStatus status = node_.status();
  const bool is_election = request.kind != VoteKind::pre_vote;
  // An election in a later term is about to end this member's own campaign.
  const bool follows =
      status.role == Role::follower || (is_election && envelope.term > status.term);
  if (status.role == Role::candidate && is_election && envelope.term == status.term) {
    if (std::exchange(split_term_, status.term) != status.term) set_alarm(1);
  } else if (follows && request.last.index >= status.last) {
    set_alarm(1);
  }
}

/// A slot is long enough for a pre-vote and for the request that follows it.
void Failover::set_alarm(std::uint32_t rounds) {
  const DriverOptions& options = state_.options();
  const std::uint32_t least = std::max(1U, options.failover_jitter_milliseconds);
  const std::uint32_t timeout = options.tick_milliseconds * options.raft.election_timeout_ticks;
  const std::uint32_t slot = least + std::min(3 * reports_.round_trip_milliseconds(), timeout);
  const auto place_of = [this](NodeId voter) {
    return base::Random(voter.value ^ node_.term().value).next();
  };
  std::uint32_t rivals = 0;
  std::uint32_t ahead = 0;
  for (const NodeId voter : state_.membership()->voters) {
    if (voter == last_leader_ || !state_.is_connected(voter) ||
        state_.membership()->is_witness(voter))
      continue;
    ++rivals;
    if (place_of(voter) < place_of(options.self.id)) ++ahead;
  }
  ports_.set_alarm(1 + (rounds * std::max(rivals + 1, 2U) + ahead) * slot +
                   random_.below(least / 4 + 1));
}

}  // namespace raftkit::driver
