#include "driver/reports/probation.hpp"

#include <algorithm>
#include <variant>

namespace raftkit::driver {

namespace {

bool concerns_acknowledgements(const base::Verdict& verdict) {
  using Reason = base::Verdict::Reason;
  return verdict.reason == Reason::lost_entries || verdict.reason == Reason::duplicate;
}

}  // namespace

Probation::Probation(const DriverState& state, const Recovered& recovered)
    : state_(state),
      verdict_(recovered.verdict),
      is_vouched_for_(state.options().withdraws_verdict) {
  if (recovered.acquitting_store == state.options().self.store) verdict_.reset();
}

/// Two peers that both refuse the member would otherwise cause a write with each refusal.
bool Probation::impose(base::Verdict verdict) {
  accepted_by_.clear();
  is_vouched_for_ = false;
  if (verdict_ && verdict_->reason == verdict.reason) return false;
  verdict_ = verdict;
  return true;
}

void Probation::on_accepted(NodeId peer, const MemberReport& report, EntryId committed) {
  // This member may have acknowledged an entry whose commit the peer has forgotten in a power cut.
  const EntryId needed = verdict_ && concerns_acknowledgements(*verdict_)
                             ? std::max(committed, report.last)
                             : committed;
  if (is_waiting()) {
    accepted_by_[peer] = needed;
    is_vouched_for_ = may_vouch(peer, report, committed) || is_accepted_by_all();
  } else if (const auto earlier = accepted_by_.find(peer); earlier != accepted_by_.end()) {
    // A copy of that peer may have vouched, with entries that nobody has any more.
    earlier->second = std::min(earlier->second, needed);
  }
}

bool Probation::may_vouch(NodeId peer, const MemberReport& report, EntryId committed) const {
  using Reason = base::Verdict::Reason;
  // That side serves again, so the operator has chosen it, or most of it has never heard the
  // verdict.
  if (verdict_->reason == Reason::other_history) return report.has_leader && !report.has_verdict;
  // A leader knows best what this member has acknowledged, and holds all that is committed.
  if (concerns_acknowledgements(*verdict_) && report.has_leader)
    return report.leads && committed.term == report.term;
  // Without a leader, the peer may hold the entries and never hear that they are committed.
  const EntryId held =
      report.last.term <= state_.last_entry().term ? std::max(committed, report.last) : committed;
  if (verdict_->reason == Reason::only_copy && !report.has_verdict &&
      held.index >= state_.status().commit)
    return true;
  // Founders 1 and 2 lose their disks, and found the group again. After founder 3 has told them of
  // their loss, they must not acquit each other.
  return verdict_->reason != Reason::duplicate && verdict_->is_by(peer);
}

/// A record without an accuser may come from any voter. The other process of a duplicate may have
/// committed entries with any of them.
bool Probation::is_accepted_by_all() const {
  return (!verdict_->has_accuser() || verdict_->reason == base::Verdict::Reason::duplicate) &&
         std::ranges::all_of(state_.membership()->voters, [this](NodeId voter) {
           return voter == state_.options().self.id || accepted_by_.contains(voter);
         });
}

bool Probation::is_behind(EntryId last) const {
  return std::ranges::any_of(accepted_by_, [last](const auto& each) { return last < each.second; });
}

bool Probation::maybe_lift() {
  if (!is_vouched_for_ || is_behind(state_.last_entry())) return false;
  verdict_.reset();
  return true;
}

/// Nodes 1 and 2 commit an entry, node 2 loses it, and node 1 vouches for node 2. Until node 2 has
/// that entry again, neither it nor node 3 may win with the other's vote.
bool Probation::bars(const Message& message) const {
  if (!is_vouched_for_) return true;
  if (const auto* request = std::get_if<VoteRequest>(&message)) return is_behind(request->last);
  const auto* vote = std::get_if<VoteResponse>(&message);
  return vote != nullptr && vote->granted;
}

/// A machine is cloned, and the clone restarts again and again. It must not take the member's place
/// while the original restarts.
bool Probation::is_older_copy(const MemberReport& report) const {
  return is_waiting() && verdict_->reason == base::Verdict::Reason::duplicate &&
         report.receiver_applied > state_.last_entry().index;
}

}  // namespace raftkit::driver
