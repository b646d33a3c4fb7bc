#include "driver/failover.hpp"

#include <algorithm>

#include "driver/driver.hpp"

namespace raftkit::driver {

Failover::Failover(Driver& driver, RawNode& node, Proposals& proposals, Ports& ports)
    : driver_(driver),
      node_(node),
      proposals_(proposals),
      ports_(ports),
      random_(driver.options().raft.seed ^ driver.options().raft.id.value) {}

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
  if (lost_leader_ != leader) lost_leader_.reset();
}

// --- a leader that has lost its vote

void Failover::on_members_changed(const Membership& before) {
  const auto leader = node_.soft_state().leader;
  // In an earlier term the leader may have lost a vote that it has got back since.
  if (!leader || !driver_.has_dispatched_this_term()) return;
  if (before.is_voter(*leader) && !driver_.membership()->is_voter(*leader))
    departure_ = {*leader, node_.term(), driver_.now()};
}

bool Failover::follows_departed_leader() const {
  return departure_ && departure_->term == node_.term() && node_.soft_state().leader.has_value();
}

void Failover::tick() {
  constexpr std::uint64_t hand_over_ticks = 3;
  if (!departure_) return;
  const NodeId leader = departure_->leader;
  const std::uint64_t elapsed = driver_.now() - departure_->at;
  // The leader named no successor, as older versions do, or the successor did not take over.
  if (elapsed == hand_over_ticks && follows_departed_leader()) replace_leader();
  if (elapsed < driver_.options().raft.election_timeout_ticks) return;
  // The transport reports nothing more about a removed peer, so its answers may never come.
  if (!driver_.membership()->contains(leader)) proposals_.on_disconnected(leader);
  if (!follows_departed_leader()) departure_.reset();
}

// --- campaigning

void Failover::replace_leader() {
  if (driver_.options().lease_nanoseconds > 0) return;
  abandon_leader();
  campaigns_left_ = kCampaigns;
  set_alarm();
}

void Failover::campaign_early(FirstCampaign first) {
  if (driver_.options().lease_nanoseconds > 0 || node_.soft_state().leader) return;
  campaigns_left_ = kCampaigns;
  first == FirstCampaign::now ? driver_.alarm() : set_alarm();
}

void Failover::alarm() {
  const SoftState state = node_.soft_state();
  if (state.leader || state.role == Role::leader || campaigns_left_ == 0) return;
  if (driver_.is_log_full() || driver_.handover().is_stalled() || !driver_.is_sound()) return;
  --campaigns_left_;
  // The others may not have noticed yet, or campaigned at the same moment: then once more. But an
  // election that runs needs the time that two writes take.
  if (state.role != Role::candidate) node_.campaign();
  set_alarm();
}

void Failover::set_alarm() {
  const std::uint32_t jitter = std::max(1U, driver_.options().failover_jitter_milliseconds);
  const std::uint32_t attempt = kCampaigns - campaigns_left_;
  ports_.set_alarm((attempt == 0 ? 1 : jitter << attempt) + random_.below(jitter));
}

}  // namespace raftkit::driver
