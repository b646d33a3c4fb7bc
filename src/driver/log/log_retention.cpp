#include "driver/log/log_retention.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "driver/repair/repairs.hpp"

namespace raftkit::driver {

LogRetention::LogRetention(const DriverState& state,
                           const Recovered& recovered,
                           RawNode& node,
                           const Repairs& repairs,
                           Ports& ports)
    : state_(state),
      node_(node),
      repairs_(repairs),
      ports_(ports),
      schedule_(state.options().snapshots, recovered.snapshot.last.index),
      files_(state.options().kind, recovered.snapshot, recovered.restore) {
  // Otherwise a node that restarts often would never reach snapshot_bytes.
  if (recovered.applied_bytes > 0)
    schedule_.on_dispatched(recovered.snapshot.last.index + 1, recovered.applied_bytes);
  // Such a file must be removed when a later one replaces it.
  if (recovered.damage || recovered.lacks_empty_state) files_.received(recovered.snapshot.last);
  offer(recovered.snapshot);
}

void LogRetention::offer(const SnapshotMeta& snapshot) {
  if (snapshot.last.index >= offered_.last.index) offered_ = snapshot;
  node_.snapshot_available(snapshot);
}

/// The core asks only once for a snapshot that lists a new member. If that save fails, the member
/// would wait for the next regular snapshot, which an idle cluster never takes.
void LogRetention::tick() {
  constexpr std::uint64_t pause_timeouts = 10;  // Each attempt may fill the disk.
  const std::uint64_t timeout = state_.options().raft.election_timeout_ticks;
  if (state_.is_log_full() && state_.now() % timeout == 0) on_log_full();
  if (!schedule_.is_awaited() || !state_.leads() || !state_.takes_requests()) return;
  const bool is_due = state_.now() % (pause_timeouts * timeout) == 0;
  if (is_due && schedule_.can_begin(state_.dispatched().last.index)) save();
}

void LogRetention::flush() {
  if (state_.life().is_over()) return;
  answer(files_.in_log().index, {});
  // A snapshot that is being saved may be too old for the last caller. The next one then begins
  // when that one has ended.
  if (!waiters_.empty() && schedule_.can_begin(waiters_.back().goal)) save();
  for (const EntryId& file : files_.take_unneeded(state_.dispatched().last.index))
    ports_.own().drop_snapshot(file);
}

// --- callers

void LogRetention::request_snapshot(Handler handler, detail::CallPtr call) {
  constexpr std::size_t most_callers = 1'000;
  const auto state = state_.state_to_capture();
  if (!state) return handler(state.error().code(), {});
  waiters_.remove_if(
      [](const Waiter& each) { return each.call != nullptr && each.call->has_ended(); });
  if (waiters_.size() >= most_callers) return handler(Errc::overloaded, {});
  waiters_.push_back({state->last.index, std::move(handler), std::move(call)});
}

void LogRetention::answer(Index up_to, error_code code) {
  while (!waiters_.empty() && waiters_.front().goal <= up_to) {
    Handler handler = std::move(waiters_.front().handler);
    waiters_.pop_front();
    handler(code, code ? Index{} : up_to);
  }
}

void LogRetention::fail_all(Errc reason) {
  for (Waiter& waiter : std::exchange(waiters_, {}))
    waiter.handler(reason, {});
}

// --- saving

void LogRetention::maybe_save() {
  if (schedule_.should_begin(state_.dispatched().last.index)) save();
}

void LogRetention::save() {
  if (!repairs_.allows_snapshot()) return;
  const SnapshotMeta& state = state_.dispatched();
  schedule_.begun(state.last.index);
  files_.saving(state.last);
  ports_.own().save_snapshot(state);
}

void LogRetention::on_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (!outcome) {
    files_.failed();
    schedule_.failed();
    return answer(snapshot.last.index, outcome.error().code());
  }
  schedule_.saved(snapshot.last.index);
  if (!files_.saved(snapshot)) return;  // A snapshot from the leader has overtaken it.
  offer(snapshot);
  cut_log(snapshot);
}

// --- freeing disk space

/// A host picks the groups that hold the oldest part of its log, and calls drop_before().
void LogRetention::on_log_full() {
  if (!state_.options().is_hosted) shrink_log();
}

void LogRetention::shrink_log() {
  if (!state_.takes_requests() || files_.is_restoring()) return;
  const RaftStatus status = state_.status();
  const Index end = state_.dispatched().last.index + 1;
  // Members with equal disks fill them together, and then have no room for a snapshot.
  Index cut = end;
  for (const ProgressStatus& follower : status.progress) {
    if (state_.is_connected(follower.node) && follower.match + 1 >= status.first)
      cut = std::min(cut, follower.match + 1);
  }
  if (cut < end && !may_spare(cut)) cut = end;
  if (schedule_.can_begin(cut - 1) && take_snapshot_for_room()) save();
  if (files_.is_saving()) {
    next_cut_ = cut;
  } else if (!files_.is_busy() && status.first < std::min(cut, offered_.last.index + 1)) {
    next_cut_ = cut;
    cut_log(offered_);
  }
}

/// The follower that needs the log from `cut` on gets a few election timeouts to advance.
bool LogRetention::may_spare(Index cut) {
  constexpr std::uint64_t timeouts = 3;
  if (std::exchange(spared_, cut) != cut)
    spared_until_ = state_.now() + timeouts * state_.options().raft.election_timeout_ticks;
  return state_.now() < spared_until_;
}

/// Some disks alternate between full and not full, so snapshots that free little are rate-limited.
bool LogRetention::take_snapshot_for_room() {
  constexpr std::uint64_t worthwhile_bytes = std::uint64_t{1} << 20;
  constexpr std::uint64_t pause_ticks = 600;
  if (state_.now() < next_snapshot_for_room_ && schedule_.bytes_since_attempt() < worthwhile_bytes)
    return false;
  next_snapshot_for_room_ = state_.now() + pause_ticks;
  return true;
}

void LogRetention::drop_before(Index keep_from) {
  if (!state_.takes_requests() || files_.is_restoring()) return;
  next_cut_ = keep_from == Index{0} ? Index{std::numeric_limits<std::uint64_t>::max()} : keep_from;
  const bool is_covered = next_cut_ <= offered_.last.index + 1;
  if (!is_covered && schedule_.can_begin(state_.dispatched().last.index)) return save();
  // The snapshot is recent enough, but entries before it may have been retained.
  if (!files_.is_busy() && state_.status().first <= offered_.last.index) cut_log(offered_);
}

// --- compacting

void LogRetention::cut_log(const SnapshotMeta& newest) {
  const Index snapshot = newest.last.index;
  // A follower that is behind gets another snapshot: room is more urgent.
  if (state_.is_log_full()) schedule_.forget_all();
  follow_transfers(snapshot);
  files_.compacting(newest.last);
  const Index cut = std::exchange(next_cut_, {});
  Index keep_from = schedule_.keep_from(snapshot, cut);
  if (const auto oldest = schedule_.oldest_worth_keeping()) {
    const Index bound = std::max(*oldest, cut);
    for (const Need& need : needs_of_voters()) {
      if (bound <= need.latest) keep_from = std::min(keep_from, std::max(bound, need.earliest));
    }
  }
  ports_.compact(newest, keep_from);
}

std::vector<LogRetention::Need> LogRetention::needs_of_voters() const {
  std::vector<Need> needs;
  if (state_.is_log_full() || state_.options().snapshots.retained_bytes == 0) return needs;
  const RaftStatus status = state_.status();
  for (const ProgressStatus& each : status.progress) {
    // Of a voter that has been absent since the election, such as the previous leader, this leader
    // knows only that it lacks the entries of this term.
    const Index latest = each.match == Index{0} ? each.next : each.match + 1;
    if (!each.learner && !each.witness && latest >= status.first)
      needs.push_back({std::max(each.match + 1, status.first), latest});
  }
  return needs;
}

bool LogRetention::needs_sizes() const {
  if (schedule_.has_transfers()) return true;
  const Index keep_from = schedule_.keep_from(state_.dispatched().last.index);
  return std::ranges::any_of(needs_of_voters(),
                             [keep_from](const Need& need) { return need.earliest < keep_from; });
}

void LogRetention::follow_transfers(Index snapshot) {
  const RaftStatus status = state_.status();
  for (const NodeId peer : schedule_.catching_up()) {
    const auto follower = std::ranges::find(status.progress, peer, &ProgressStatus::node);
    if (follower == status.progress.end() || follower->match >= snapshot) {
      schedule_.forget(peer);
    } else {
      schedule_.follow(peer, follower->match, state_.is_connected(peer));
    }
  }
}

void LogRetention::on_compacted(Index keep_from) {
  files_.compacted();
  node_.compact(keep_from - 1);
  if (next_cut_ > keep_from) drop_before(next_cut_);  // It was asked for during this compaction.
}

}  // namespace raftkit::driver
