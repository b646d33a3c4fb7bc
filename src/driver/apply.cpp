// The way to the state machine and back, and what follows from its progress.
#include <algorithm>
#include <utility>

#include "base/level.hpp"
#include "base/session_use.hpp"
#include "driver/driver.hpp"

namespace raftkit::driver {

/// A digest is of the state right after its question, and a verdict acts right before its entry.
void Driver::dispatch(std::vector<Entry>& entries) {
  auto first = entries.begin();
  for (auto at = first; at != entries.end(); ++at) {
    if (cuts_.lie_before(at->id.index)) {
      if (!dispatch_batch({std::exchange(first, at), at})) return;
      cuts_.pass(at->id.index);
    }
    const auto note = at->type == EntryType::member_update ? DigestNote::of(*at) : std::nullopt;
    if (!note) {
      comparisons_.on_other_entry();
      continue;
    }
    const auto end = note->kind == DigestNote::Kind::question ? std::next(at) : at;
    if (!dispatch_batch({std::exchange(first, end), end})) return;
    repairs_.on_note(*note, at->id.index);
  }
  if (dispatch_batch({first, entries.end()})) retention_.maybe_save();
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
    handover_.report_fitness(*membership());
    auto after = node_.membership_applied(entry);
    if (after == nullptr) return false;  // the core is poisoned, and nothing more is applied
    if (!can_follow(*after)) return false;
    if (after != membership()) lease_.revoke();
    if (!have_same_members(*membership(), *after)) members_since_ = entry.id.index;
    dispatched_.membership = std::move(after);
  }
  dispatched_.last = batch.last;
  if (membership() != before) {
    failover_.on_members_changed(*before);
    reports_.on_members_changed();
  }
  if (!batch.own.empty()) {
    writes_.on_dispatched(batch.last.index);
    publication_.check_level();
  }
  announce(membership());
  newly_dispatched_bytes_ += bytes;
  retention_.schedule().on_dispatched(dispatched_.last.index, bytes);
  metrics_.add(CounterMetric::proposals_committed, entries.size());
  metrics_.set(GaugeMetric::commit_index, dispatched_.last.index.value);
  ports_.own().apply(std::move(batch));
  return true;
}

bool Driver::can_follow(const Membership& members) {
  if (is_witness()) return true;
  auto fits = base::check_level(members, options_.newest_version);
  const auto own = options_.self.settings.has_sessions;
  const bool is_typed = options_.self.settings.is_typed;
  if (fits && !was_published_ && base::published_typed(members, options_.self.id) == !is_typed)
    fits = base::differs_in_typing(is_typed);
  if (fits && own && !was_published_ &&
      base::published_sessions(members, options_.self.id) == !*own)
    fits = base::differs_in_sessions(*own);
  if (!fits) fail(fits.error());
  return fits.has_value();
}

ApplyDelay Driver::apply_delay(bool is_watched) const {
  // A follower drops appends while it holds too much that is not applied.
  const std::size_t most_bytes =
      std::min(std::size_t{64} << 10, options_.raft.max_uncommitted_bytes / 4);
  if (refusal() || is_short_of_memory_ || newly_dispatched_bytes_ >= most_bytes)
    return ApplyDelay::none;
  // The others must not take the delay for a state machine that falls behind.
  constexpr std::uint32_t many_ticks = 5;
  // A group that was woken for a few entries sleeps again at once, if all replicas have applied
  // them.
  constexpr std::uint64_t few_entries = 4;
  const bool is_busy = dispatched_.last.index > slept_at_ + few_entries;
  if (!is_watched && is_busy && options_.raft.election_timeout_ticks >= many_ticks) {
    const bool is_awaited = has_other_callers() || proposals_.awaits_apply_of(dispatched_.last);
    return is_awaited ? ApplyDelay::none : ApplyDelay::until_tick;
  }
  return outgoing_.are_writes_frequent() && soft_state().role == Role::follower && !has_callers()
             ? ApplyDelay::few_milliseconds
             : ApplyDelay::none;
}

bool Driver::survives(const Result<void>& outcome) {
  if (life_.is_over()) return false;
  if (!outcome)
    is_damage(outcome.error()) && !is_witness() ? repairs_.report_damage(outcome.error())
                                                : fail(outcome.error());
  return !life_.is_over();
}

void Driver::applied(ApplyBatch batch, const Result<void>& outcome) {
  newly_dispatched_bytes_ = 0;
  if (batch.suspends) repairs_.on_suspended();
  if (!survives(outcome)) return;
  handover_.on_applied();
  if (outcome) metrics_.add(CounterMetric::proposals_applied, batch.commands.size());
  metrics_.set(GaugeMetric::applied_index, batch.last.index.value);
  applied_ = std::max(applied_, batch.last.index);
  if (membership()->is_joint()) handover_.report_fitness(*membership());
  outcome ? results_.on_applied(batch) : results_.skip_to(batch.last.index);
  node_.applied(batch.last.index);
  proposals_.on_applied(batch);
  reads_.on_applied(applied_);
  applied_waits_.on_applied(applied_);
}

void Driver::restored(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (!survives(outcome)) return;
  handover_.on_applied();
  retention_.files().restored();
  results_.skip_to(snapshot.last.index);
  applied_ = std::max(applied_, snapshot.last.index);
  metrics_.set(GaugeMetric::applied_index, applied_.value);
  reads_.on_applied(applied_);
  applied_waits_.on_applied(applied_);
  retention_.offer(snapshot);
  if (outcome) repairs_.on_restored();
}

void Driver::snapshot_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (life_.is_over()) return;
  retention_.on_saved(snapshot, outcome);
  if (outcome) return repairs_.on_snapshot_saved();
  // Without snapshots the log only grows: that may be the embedder's choice, or there may be no
  // room for the file now. The state itself is another matter.
  if (outcome.error() == Errc::state_machine_failed) fail(outcome.error());
  if (outcome.error() == Errc::damaged) repairs_.report_damage(outcome.error());
}

void Driver::compacted(Index keep_from, const Result<void>& outcome) {
  if (life_.is_over()) return;
  if (!outcome) return fail(outcome.error());
  repairs_.lacks_entries() ? ports_.own().restart() : retention_.on_compacted(keep_from);
}

}  // namespace raftkit::driver
