// How a member becomes a witness, and what the other members check before they accept one.
#include <algorithm>
#include <utility>

#include "driver/driver.hpp"

namespace raftkit::driver {

namespace {

bool is_witness_step(const MemberStep& step) {
  return step.operation == MemberOperation::make_witness;
}

}  // namespace

std::optional<Errc> Driver::refusal_of_callers() const {
  if (life_.takes_requests() && is_witness()) return Errc::is_witness;
  if (life_.takes_requests() && !is_sound()) return Errc::damaged;
  return refusal();
}

// --- on a witness

/// A conversion is repeated safely, so there is no need to follow what becomes of each request.
void Driver::ask_for_conversion() {
  if (!soft_state().leader || refusal() || !status().awaits_conversion) return;
  if (now_ < next_conversion_) return;
  if (next_conversion_ > 0) {
    ports_.observe(event::MembershipChangeRefused{
        {},
        "the leader has not accepted this member as a witness yet. All other members must be "
        "running version 0.3.0 or later, the witnesses must stay fewer than a majority, and this "
        "member must not have run as a data member"});
  }
  next_conversion_ = now_ + 2 * std::uint64_t{options_.raft.election_timeout_ticks};
  const MembershipChange change{
      .steps = {{MemberOperation::make_witness, {options_.raft.id}, true}}};
  if (!options_.is_hosted)
    return proposals_.add({EntryType::membership, encode(change)},
                          [](error_code, const Proposed&) {});
  // Queued proposals wait until the leader is connected. On a host, only the members that this
  // replica knows count as connected, and it knows none before its conversion. The tag has an
  // incarnation of its own, so that the answer is not taken for that of a queued proposal.
  static_cast<void>(node_.propose_membership_change(change, {~options_.incarnation, now_}));
}

// --- on the other members

/// Once the group has a witness, admit() keeps older versions out.
Result<void> Driver::check_witness_support(const MembershipChange& change) const {
  if (std::ranges::none_of(change.steps, is_witness_step) || membership()->has_witness()) return {};
  for (const NodeId member : membership()->all()) {
    const bool is_exempt = std::ranges::any_of(change.steps, [&](const MemberStep& step) {
      return step.member.id == member && is_witness_step(step);
    });
    if (is_exempt || member == options_.raft.id) continue;
    if (contacts_.predates_witnesses(member)) return Errc::not_supported;
    if (!is_connected(member)) return Errc::peer_unreachable;
  }
  return {};
}

bool Driver::supports_witnesses_of(const SmallVector<Proposal, 1>& proposals) const {
  return std::all_of(proposals.begin(), proposals.end(), [this](const Proposal& proposal) {
    if (proposal.type != EntryType::membership) return true;
    const auto change = decode_membership_change(proposal.payload);
    return !change || check_witness_support(*change).has_value();
  });
}

void Driver::report_reliance() {
  const bool relies = node_.relies_on_witness();
  if (relies == std::exchange(seen_.relies_on_witness, relies)) return;
  metrics_.set(GaugeMetric::relies_on_witness, relies ? 1 : 0);
  ports_.status_changed();
}

}  // namespace raftkit::driver
