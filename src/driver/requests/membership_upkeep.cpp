#include "driver/requests/membership_upkeep.hpp"

#include <utility>

#include "driver/reports/report_exchange.hpp"
#include "driver/requests/membership_requests.hpp"

namespace raftkit::driver {

namespace {

void ignore_outcome(error_code /*code*/, const Proposed& /*proposed*/) {}

}  // namespace

void MembershipUpkeep::tick() {
  if (state_.is_witness()) ask_for_conversion();
  if (state_.now() % state_.options().raft.election_timeout_ticks != 0) return;
  if (state_.options().promote_learners) promote_learners();
  record_urls();
}

void MembershipUpkeep::ask_for_conversion() {
  const DriverOptions& options = state_.options();
  const std::uint64_t now = state_.now();
  if (!state_.soft_state().leader || state_.refusal() || now < next_conversion_) return;
  if (!node_.status().awaits_conversion) return;
  if (next_conversion_ > 0) {
    ports_.own().observe(event::MembershipChangeRefused{
        {},
        "the leader has not accepted this member as a witness yet. The witnesses must stay fewer "
        "than a majority, and this member must not have run as a data member"});
  }
  next_conversion_ = now + 2 * std::uint64_t{options.raft.election_timeout_ticks};
  const MembershipChange change{
      .steps = {{MemberOperation::make_witness, {options.raft.id}, true}}};
  if (!options.is_hosted)
    return proposals_.add({EntryType::membership, encode(change)}, ignore_outcome);
  // Queued proposals wait until the leader is connected. On a host, only the members that this
  // replica knows count as connected, and it knows none before its conversion. The tag has an
  // incarnation of its own, so that the answer is not taken for that of a queued proposal.
  static_cast<void>(node_.propose_membership_change(change, {~options.incarnation, now}));
}

/// A learner that got within an election timeout all that was committed at its beginning will, as a
/// voter, not hold up the others. [thesis §4.2.1]
void MembershipUpkeep::promote_learners() {
  if (!state_.leads() || state_.refusal()) return;
  const RaftStatus status = node_.status();
  const auto goal = std::exchange(promotion_goal_, status.commit);
  if (!goal || status.membership->is_joint()) return;
  for (const ProgressStatus& progress : status.progress) {
    // One that died with a complete log would hold up the others all the same.
    const bool is_there =
        progress.state == ProgressState::replicate && state_.is_connected(progress.node);
    if (!progress.learner || !is_there || progress.match < *goal) continue;
    if (!membership_requests_.has_reached_goal(progress.node)) continue;
    return static_cast<void>(node_.propose_membership_change(
        {.steps = {{MemberOperation::make_voter, {progress.node}, true}}}));
  }
}

/// A node that starts after a member has changed its address finds it only where the log says.
/// Every node that has found it elsewhere records that, because the leader may not have.
void MembershipUpkeep::record_urls() {
  const auto move = contacts_.next_move(*state_.membership());
  if (!move || !state_.soft_state().leader || state_.is_witness()) return;
  // It may be a copy, which would take the address from the original.
  const ReportExchange::Known* known = reports_.find(move->first);
  if (known != nullptr && known->has_verdict) return;
  const Member moved{.id = move->first, .peer_urls = move->second};
  membership_requests_.propose({.steps = {{MemberOperation::update, moved}}}, ignore_outcome);
}

}  // namespace raftkit::driver
