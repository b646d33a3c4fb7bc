// The way to the state machine and back, and what follows from its progress.
#include <algorithm>
#include <utility>

#include "driver/driver.hpp"

namespace raftkit::driver {

/// A digest is of the state right after its question, and a verdict acts right before its entry.
void Driver::dispatch(std::vector<Entry>& entries) {
  auto first = entries.begin();
  for (auto at = first; at != entries.end(); ++at) {
    const auto note = at->type == EntryType::member_update ? DigestNote::of(*at) : std::nullopt;
    if (!note) {
      comparisons_.on_other_entry();
      continue;
    }
    const auto end = note->kind == DigestNote::Kind::question ? std::next(at) : at;
    if (!dispatch_batch({std::exchange(first, end), end})) return;
    on_note(*note, at->id.index);
  }
  if (dispatch_batch({first, entries.end()})) maybe_save_snapshot();
}

bool Driver::dispatch_batch(std::span<Entry> entries) {
  if (entries.empty()) return true;
  ApplyBatch batch;
  batch.last = entries.back().id;
  const MembershipPtr before = membership();
  std::size_t bytes = 0;
  for (Entry& entry : entries) {
    bytes += entry.size_bytes();
    if (entry.type == EntryType::hollow) continue;
    if (entry.type == EntryType::normal) {
      if (!entry.payload.empty())
        batch.commands.push_back({entry.id, std::move(entry.payload), 0, membership()->level});
      continue;
    }
    // Activated as it is handed on, so that a snapshot taken behind this batch carries it.
    batch.own.push_back(entry.id);
    auto after = node_.membership_applied(entry);
    if (after == nullptr) return false;  // the core is poisoned, and nothing more is applied
    if (!follows_level(*after)) return false;
    if (after != membership()) lease_.revoke();
    dispatched_.membership = std::move(after);
  }
  dispatched_.last = batch.last;
  if (membership() != before) note_departure(*before);
  if (!batch.own.empty()) check_published_level();
  announce(membership());
  newly_dispatched_bytes_ += bytes;
  snapshotter_.on_dispatched(dispatched_.last.index, bytes);
  metrics_.add(CounterMetric::proposals_committed, entries.size());
  metrics_.set(GaugeMetric::commit_index, dispatched_.last.index.value);
  ports_.apply(std::move(batch));
  return true;
}

bool Driver::may_delay_apply() const {
  // A follower drops appends while it holds too much that is not applied.
  const std::size_t most_bytes =
      std::min(std::size_t{64} << 10, options_.raft.max_uncommitted_bytes / 4);
  return outgoing_.are_writes_frequent() && soft_state().role == Role::follower && !has_callers() &&
         !refusal() && newly_dispatched_bytes_ < most_bytes;
}

void Driver::maybe_save_snapshot() {
  if (snapshotter_.should_begin(dispatched_.last.index)) save_snapshot();
}

/// The core asks only once for a snapshot that lists a new member. If that save fails, the member
/// would wait for the next regular snapshot, which an idle cluster never takes.
void Driver::retry_awaited_snapshot() {
  constexpr std::uint64_t pause_timeouts = 10;  // each attempt may fill the disk
  if (!snapshotter_.is_awaited() || soft_state().role != Role::leader || !life_.takes_requests())
    return;
  const bool is_due = now_ % (pause_timeouts * options_.raft.election_timeout_ticks) == 0;
  if (is_due && snapshotter_.can_begin(dispatched_.last.index)) save_snapshot();
}

void Driver::save_snapshot() {
  if (!is_sound()) return;
  snapshotter_.begun(dispatched_.last.index);
  snapshot_files_.saving(dispatched_.last);
  ports_.save_snapshot(dispatched_);
}

bool Driver::survives(const Result<void>& outcome) {
  if (life_.is_over()) return false;
  if (!outcome)
    is_damage(outcome.error()) && !is_witness() ? report_damage(outcome.error())
                                                : fail(outcome.error());
  return !life_.is_over();
}

void Driver::applied(ApplyBatch batch, const Result<void>& outcome) {
  newly_dispatched_bytes_ = 0;
  if (batch.suspends) --pending_suspensions_;
  if (!survives(outcome)) return;
  handover_.on_applied();
  if (outcome) metrics_.add(CounterMetric::proposals_applied, batch.commands.size());
  metrics_.set(GaugeMetric::applied_index, batch.last.index.value);
  applied_ = std::max(applied_, batch.last.index);
  node_.applied(batch.last.index);
  proposals_.on_applied(batch);
  reads_.on_applied(applied_);
  applied_waits_.on_applied(applied_);
}

void Driver::restored(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (!survives(outcome)) return;
  handover_.on_applied();
  snapshot_files_.restored();
  applied_ = std::max(applied_, snapshot.last.index);
  metrics_.set(GaugeMetric::applied_index, applied_.value);
  reads_.on_applied(applied_);
  applied_waits_.on_applied(applied_);
  offer_snapshot(snapshot);
  if (outcome && !is_sound() && pending_suspensions_ == 0) resume_serving();
}

void Driver::snapshot_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (life_.is_over()) return;
  if (!outcome) {
    snapshot_files_.failed();
    snapshotter_.failed();
    answer_snapshot_requests(snapshot.last.index, outcome.error().code());
    // Without snapshots the log only grows: that may be the embedder's choice, or there may be no
    // room for the file now. The state itself is another matter.
    if (outcome.error() == Errc::state_machine_failed) fail(outcome.error());
    if (outcome.error() == Errc::damaged) report_damage(outcome.error());
    return;
  }
  if (std::exchange(is_rewriting_snapshot_, false)) metrics_.add(CounterMetric::repairs, 1);
  snapshotter_.saved(snapshot.last.index);
  if (!snapshot_files_.saved(snapshot)) return;  // overtaken by one from the leader
  offer_snapshot(snapshot);
  cut_log(snapshot);
}

void Driver::free_disk() {
  if (!life_.takes_requests() || snapshot_files_.is_restoring()) return;
  const RaftStatus now = status();
  // Members with equal disks fill them together, and then have no room for a snapshot.
  Index cut = dispatched_.last.index + 1;
  for (const ProgressStatus& follower : now.progress) {
    if (is_connected(follower.node) && follower.match + 1 >= now.first)
      cut = std::min(cut, follower.match + 1);
  }
  if (cut <= dispatched_.last.index &&
      !log_room_.may_spare(cut.value, now_, options_.raft.election_timeout_ticks))
    cut = dispatched_.last.index + 1;
  if (snapshotter_.can_begin(cut - 1) &&
      log_room_.take_snapshot(now_, snapshotter_.bytes_since_attempt()))
    save_snapshot();
  if (snapshot_files_.is_saving()) {
    next_cut_ = cut;
  } else if (!snapshot_files_.is_busy() && now.first < std::min(cut, offered_.last.index + 1)) {
    next_cut_ = cut;
    cut_log(offered_);
  }
}

/// Behind the newest snapshot.
void Driver::cut_log(const SnapshotMeta& newest) {
  const Index snapshot = newest.last.index;
  // A follower that is behind gets another snapshot: room is more urgent.
  if (is_log_full()) snapshotter_.forget_all();
  follow_transfers(snapshot);
  snapshot_files_.compacting(newest.last);
  ports_.compact(newest, snapshotter_.keep_from(snapshot, std::exchange(next_cut_, {})));
}

void Driver::follow_transfers(Index snapshot) {
  const std::vector<NodeId> catching_up = snapshotter_.catching_up();
  if (catching_up.empty()) return;
  std::map<NodeId, Index> matches;
  for (const ProgressStatus& progress : node_.status().progress)
    matches.emplace(progress.node, progress.match);
  for (const NodeId peer : catching_up) {
    const auto at = matches.find(peer);
    if (at == matches.end() || at->second >= snapshot) {
      snapshotter_.forget(peer);
    } else {
      // A host whose log is over its limit does not wait long for a follower that makes no
      // progress.
      const bool is_patient = next_cut_ == Index{0};
      snapshotter_.follow(peer, at->second, is_patient && contacts_.connected().contains(peer));
    }
  }
}

void Driver::compacted(Index keep_from, const Result<void>& outcome) {
  if (life_.is_over()) return;
  if (!outcome) return fail(outcome.error());
  snapshot_files_.compacted();
  node_.compact(keep_from - 1);
  if (next_cut_ > keep_from) shrink_log(next_cut_);  // It was asked for during this compaction.
}

void Driver::drop_unneeded_files() {
  if (life_.failure()) return;
  for (const EntryId& file : snapshot_files_.take_unneeded(dispatched_.last.index))
    ports_.drop_snapshot(file);
}

}  // namespace raftkit::driver
