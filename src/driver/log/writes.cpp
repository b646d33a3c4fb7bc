#include "driver/log/writes.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "core/membership_changer.hpp"

namespace raftkit::driver {

namespace {

bool is_pre_vote_request(const Envelope& envelope) {
  const auto* vote = std::get_if<VoteRequest>(&envelope.message);
  return vote != nullptr && vote->kind == VoteKind::pre_vote;
}

bool tells_commit_index(const Envelope& envelope) {
  return std::holds_alternative<AppendRequest>(envelope.message) ||
         std::holds_alternative<HeartbeatRequest>(envelope.message);
}

}  // namespace

void Writes::note_changes(const std::vector<Entry>& entries, Index commit) {
  for (const Entry& entry : entries) {
    if (entry.type == EntryType::membership && entry.id.index > commit)
      changes_.insert_or_assign(entry.id.index, entry);
  }
}

void Writes::sync_committed_changes(PersistBatch& batch, const MembershipPtr& membership) {
  if (batch.snapshot) changes_.clear();
  if (batch.truncate_from)
    changes_.erase(changes_.lower_bound(*batch.truncate_from), changes_.end());
  note_changes(batch.append, Index{0});
  if (!batch.hard_state) return;
  for (auto next = changes_.upper_bound(committed_change_);
       next != changes_.end() && next->first <= batch.hard_state->commit;
       ++next) {
    const MembershipPtr before = syncing_change_ ? syncing_change_->after : membership;
    const auto after = core::after_entry(before, next->second);
    syncing_change_ = {batch.id, after ? *after : before};
    if (!batch.needs_sync()) batch.sync_hard_state = true;
    committed_change_ = next->first;
  }
}

/// A change and its commit index may become durable in one write. The core hands the change over
/// only in its next Ready, so it must still count then.
MembershipPtr Writes::membership_to_come(MembershipPtr now) const {
  for (const auto& [index, change] : changes_) {
    if (auto after = core::after_entry(now, change)) now = *std::move(after);
  }
  return now;
}

bool Writes::postpone(std::vector<Entry>& entries) {
  if (!syncing_change_) return false;
  const auto write = std::find_if(writes_.begin(), writes_.end(), [&](const Write& each) {
    return each.id == syncing_change_->id;
  });
  std::move(entries.begin(), entries.end(), std::back_inserter(write->apply));
  return true;
}

bool Writes::add(PersistBatch& batch, std::optional<SnapshotMeta> restore) {
  if (batch.hard_state) written_term_ = batch.hard_state->term;
  if (batch.hard_state && !batch.needs_sync()) unawaited_.push_back(batch.id);
  writes_.push_back({batch.id,
                     batch.needs_sync(),
                     written_term_,
                     std::exchange(batch.send_after, {}),
                     std::move(restore)});
  return batch.needs_sync();
}

bool Writes::take_unawaited(PersistId id) {
  if (unawaited_.empty() || unawaited_.front() != id) return false;
  unawaited_.pop_front();
  return true;
}

Writes::Write Writes::complete() {
  Write write = std::move(writes_.front());
  writes_.pop_front();
  durable_term_ = write.term;
  if (syncing_change_ && syncing_change_->id == write.id) syncing_change_.reset();
  return write;
}

/// A node that crashes now comes back in an older term, and could campaign in this one again, with
/// a shorter log: the votes that answer this message would then elect a candidate that has
/// forgotten what they were given for.
bool Writes::must_wait(const Envelope& envelope) const {
  // A node without a vote would acknowledge the change, although no voter may have synced it yet.
  if (syncing_change_ && tells_commit_index(envelope) &&
      !syncing_change_->after->is_voter(envelope.to))
    return true;
  return envelope.term > durable_term_ && !is_pre_vote_request(envelope);
}

void Writes::withhold(Envelope envelope) {
  // While a write takes its time the leader goes on asking; one answer is enough.
  if (std::holds_alternative<HeartbeatResponse>(envelope.message)) {
    std::erase_if(withheld_, [&](const Envelope& kept) {
      return kept.to == envelope.to && std::holds_alternative<HeartbeatResponse>(kept.message);
    });
  }
  if (withheld_.size() >= kMostWithheld) withheld_.erase(withheld_.begin());  // as if lost
  withheld_.push_back(std::move(envelope));
}

std::vector<Envelope> Writes::take_withheld() {
  return std::exchange(withheld_, {});
}

void Writes::drop_withheld(NodeId peer) {
  std::erase_if(withheld_, [&](const Envelope& kept) { return kept.to == peer; });
}

}  // namespace raftkit::driver
