// Membership changes. They take effect when they are applied, on every node alike. [thesis §4.1,
// §4.3]
#include <algorithm>

#include "base/assert.hpp"
#include "core/lineage.hpp"
#include "core/membership_changer.hpp"
#include "core/raft.hpp"

namespace raftkit::core {

namespace {

/// A witness that awaits its conversion acknowledges nothing. A member that has done so runs as a
/// data member, even if it has not published itself, and commits may rest on its copy.
Result<void> check_conversions(const Tracker& tracker, const MembershipChange& change) {
  for (const MemberStep& step : change.steps) {
    const Progress* member = tracker.find(step.member.id);
    if (step.operation != MemberOperation::make_witness || member == nullptr) continue;
    if (member->is_witness() || member->match() == Index{0}) continue;
    return Error(Errc::invalid_argument,
                 "member " + to_string(step.member.id) +
                     " runs as a data member and cannot become a witness: add a new member");
  }
  return {};
}

}  // namespace

/// Whether an entry is committed and not in effect here that decides whose votes count. What is in
/// effect need not be applied: the state machine may be busy for long.
bool Raft::awaits_membership() const {
  for (Index index = std::max(in_effect_, log_.applied()) + 1; index <= log_.commit(); ++index) {
    if (decides_votes(*membership_, log_.unapplied(index))) return true;
  }
  return false;
}

/// What it is once the whole log is in effect, as a leader's will be.
MembershipPtr Raft::membership_to_come() const {
  MembershipPtr to_come = membership_;
  for (Index index = std::max(in_effect_, log_.applied()) + 1; index <= log_.last(); ++index) {
    const Entry& entry = log_.unapplied(index);
    if (entry.type == EntryType::normal) continue;
    if (auto after = after_entry(to_come, entry)) to_come = *std::move(after);
  }
  return to_come;
}

MembershipPtr Raft::membership_applied(const Entry& entry) {
  std::vector<NodeId> renewed;
  // A snapshot may have come since the entry was handed out. Its membership knows of this entry
  // already; carried out once more, the change could bring somebody back who has left since.
  const bool is_overtaken = entry.id.index < log_.first();
  if (is_overtaken && overtaken_ == nullptr) return membership_;  // and it is durable already
  auto after = after_entry(is_overtaken ? overtaken_ : membership_, entry, &renewed);
  // An entry of a kind that this version does not know must not be skipped: other members act on
  // it.
  RAFTKIT_ASSERT(after, "INV-KNOWN-ENTRY-TYPE", after.error().message());
  if (is_overtaken) return overtaken_ = *std::move(after);
  in_effect_ = std::max(in_effect_, entry.id.index);
  if (*after != membership_) switch_membership(*std::move(after), renewed);
  take_over_if_ordered();
  return membership_;
}

void Raft::switch_membership(MembershipPtr membership, std::span<const NodeId> renewed) {
  membership_ = std::move(membership);
  // An earlier leader converted this data member without having heard from it.
  if (role() != Role::follower && membership_->is_witness(options_.id))
    become_follower(ballot_.term, std::nullopt, "converted into a witness");
  auto* self = std::get_if<Leader>(&state_);
  if (self == nullptr) {
    // A candidate can learn of its own removal from a refusal, and win by the votes of those who
    // remain: they would be loyal to a leader that takes no proposals. [thesis §4.2.2]
    if (role() != Role::follower && !membership_->is_voter(options_.id))
      become_follower(ballot_.term, std::nullopt, "not a voter any more");
    return;
  }
  self->tracker.update(membership_, std::max(log_.last(), Index{1}), renewed);
  if (!self->tracker.has_witness()) self->reliance = {};
  if (self->membership_to_come != nullptr &&
      self->membership_to_come->voters == membership_->voters)
    self->membership_to_come = nullptr;
  if (self->transfer_target && !membership_->is_voter(*self->transfer_target))
    abort_transfer(*self, "the target is no longer a voter");
  const Progress* own = self->tracker.find(options_.id);
  if (own == nullptr || own->is_learner()) {
    if (self->is_leaving) name_successor(*self);
    // Until now it managed a cluster that it was leaving, and did not count itself. [thesis §4.2.2]
    if (options_.step_down_on_removal)
      become_follower(ballot_.term, std::nullopt, "not a voter any more");
    return;
  }
  follow_new_quorum(*self);
}

/// Committing an entry of the new term commits all before it. [thesis §3.6.2, §6.4]
void Raft::append_first_entries(Leader& self) {
  SmallVector<Proposal, 1> first;
  // A witness that this leader still takes for a learner rejects only a normal entry. (W3)
  const auto is_converted = [this](const Member& each) {
    return each.is_witness && membership_->is_learner(each.id);
  };
  if (options_.mark_seed == 0 || std::ranges::any_of(membership_to_come()->members, is_converted))
    first.push_back({});
  if (options_.mark_seed != 0) first.push_back(make_mark(options_.mark_seed, ballot_.term));
  append_own(self, {first.data(), first.size()});
}

Bytes Raft::lineage() const {
  Bytes marks = membership_->lineage;
  for (Index index = std::max(std::max(in_effect_, log_.applied()) + 1, log_.first());
       index <= std::min(log_.last(), log_.commands_after());
       ++index) {
    if (const auto mark = mark_of(log_.unapplied(index))) marks = extend_lineage(marks, *mark);
  }
  return marks;
}

void Raft::note_pending_change(Leader& self) {
  const MembershipPtr to_come = membership_to_come();
  self.is_leaving = options_.hand_over_on_removal && options_.step_down_on_removal &&
                    !to_come->is_voter(options_.id);
  const bool matters = self.tracker.has_witness() && to_come->voters != membership_->voters;
  self.membership_to_come = matters ? to_come : nullptr;
}

void Raft::report_fitness(NodeId peer, bool can_lead) {
  auto* self = std::get_if<Leader>(&state_);
  if (Progress* progress = self == nullptr ? nullptr : self->tracker.find(peer))
    progress->can_lead = can_lead;
}

/// Tells a remaining voter that has the whole log to campaign at once. [thesis §3.10, §4.2.2]
void Raft::name_successor(Leader& self) {
  const Progress* successor = nullptr;
  for (const Progress& progress : self.tracker.all()) {
    const bool is_fit = membership_->is_voter(progress.node()) && !progress.is_witness() &&
                        progress.can_lead && progress.match() == log_.last();
    if (is_fit && (successor == nullptr || progress.state() == ProgressState::replicate))
      successor = &progress;
  }
  if (successor == nullptr) return;
  emit(event::TransferStarted{successor->node()});
  tell_to_take_over(self, successor->node());
}

void Raft::follow_new_quorum(Leader& self) {
  if (maybe_commit(self)) {
    broadcast_append(self);
  } else {
    for (Progress& progress : self.tracker.all()) {
      if (progress.node() != options_.id) send_append(progress, IfEmpty::skip);
    }
  }
}

std::optional<std::string_view> Raft::unfit_now(const Leader& self,
                                                const MembershipChange& change) const {
  if (self.pending_membership > log_.applied())
    return "the previous membership change may not have been applied yet";
  if (membership_->is_joint() && !change.steps.empty())
    return "the cluster must leave the joint configuration first";
  if (!membership_->is_joint() && change.steps.empty())
    return "the cluster is not in a joint configuration";
  return std::nullopt;
}

/// Turns changes that cannot start from here into empty entries, as etcd does: their places stay
/// theirs.
Result<void> Raft::settle_changes(Leader& self, SmallVector<Proposal, 1>& proposals) {
  EntryId place{ballot_.term, log_.last() + 1};
  bool has_change = false;
  MembershipPtr to_come;
  for (Proposal& proposal : proposals) {
    if (proposal.type == EntryType::membership) {
      const auto change = decode_membership_change(proposal.payload);
      if (!change) return change.error();
      auto unfit = unfit_now(self, *change);
      if (!unfit && has_change) unfit = "another membership change precedes it in the same batch";
      if (unfit && options_.check_membership_changes) {
        emit(event::MembershipChangeRefused{place, *unfit});
        proposal = {EntryType::normal, {}};
      } else {
        if (options_.check_membership_changes) {
          if (auto changed = change_membership(*membership_, *change); !changed)
            return std::move(changed).error();
          if (auto fits = check_conversions(self.tracker, *change); !fits) return fits;
        }
        has_change = true;
      }
    } else if (proposal.type != EntryType::normal && proposal.type != EntryType::member_update) {
      return Errc::not_supported;  // whoever had to apply it would stop
    }
    if (proposal.type != EntryType::normal) {
      if (to_come == nullptr) to_come = membership_to_come();
      auto after = after_entry(to_come, {place, proposal.type, proposal.payload});
      if (!after) return std::move(after).error();
      if (auto fits = check_growth(*to_come, **after); !fits) return fits;
      to_come = *std::move(after);
    }
    ++place.index;
  }
  return {};
}

/// The leader ends a joint phase by itself as soon as the change that began it is applied.
/// [thesis §4.3]
///
/// Node 2 replaces node 1, the only voter. If node 1 committed the end of the phase, it could be
/// shut down before node 2 hears of that, and node 2 would wait for its vote for ever. So a leader
/// without which the remaining voters cannot elect first offers each of them the leadership.
void Raft::leave_joint_if_due(Leader& self) {
  if (!membership_->auto_leave || log_.applied() < self.pending_membership) return;
  const auto remains = [this](NodeId id) { return std::ranges::contains(membership_->voters, id); };
  if (options_.hand_over_on_removal && !remains(options_.id) && !is_quorum(*membership_, remains) &&
      !self.transfer_target) {
    const Progress* best = nullptr;
    for (const Progress& each : self.tracker.all()) {
      if (remains(each.node()) && !each.is_witness() && each.can_lead &&
          !std::ranges::contains(self.offered_joint_phase, each.node()) &&
          (best == nullptr || each.match() > best->match()))
        best = &each;
    }
    if (best != nullptr) on_transfer(self, self.offered_joint_phase.emplace_back(best->node()));
  }
  SmallVector<Proposal, 1> leave;
  leave.push_back({EntryType::membership, encode(MembershipChange{})});
  // Refused while leadership is being handed over: then the next leader does it, or this one when
  // the time for that is up.
  static_cast<void>(append_proposals(self, leave));
}

}  // namespace raftkit::core
