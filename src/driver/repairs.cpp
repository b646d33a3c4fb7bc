// How a replica stops serving, gets the state of another member, and gives its own to others.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "driver/driver.hpp"
#include "driver/recovery.hpp"

namespace raftkit::driver {

ReplicaHealth Driver::health() const {
  if (repair_ == nullptr) return ReplicaHealth::sound;
  return repair_->stage == Repair::Stage::suspended ? ReplicaHealth::suspended
                                                    : ReplicaHealth::repairing;
}

void Driver::report_health(const HealthReport& report) {
  metrics_.set(GaugeMetric::repairing, health() == ReplicaHealth::repairing ? 1 : 0);
  metrics_.set(GaugeMetric::suspended, health() == ReplicaHealth::suspended ? 1 : 0);
  handover_.set_unsound(!is_sound());
  ports_.health().observe_health(report);
  ports_.status_changed();
}

// --- noticing

bool Driver::count_damage(const Error& damage) {
  metrics_.add(CounterMetric::damage_found, 1);
  const auto allowed = repair_budget_.take(ports_.now(), damage);
  if (!allowed) fail(allowed.error());
  return allowed.has_value();
}

void Driver::report_damage(const Error& damage) {
  if (life_.is_over() || !is_sound() || is_witness() || !count_damage(damage)) return;
  stop_serving(damage);
  repair_->is_automatic = true;
  ask_again();
}

void Driver::ask_again() {
  snapshot_files_.keep_for_repair({});
  if (repair_->is_automatic && comparisons_.is_disputed()) {
    repair_->stage = Repair::Stage::suspended;
    return report_health(
        {HealthReport::Kind::suspended,
         repair_->cause.message() + ", and the digests of the members are disputed"});
  }
  repair_->stage = Repair::Stage::asking;
  report_health({HealthReport::Kind::damaged, repair_->cause.message()});
}

/// The state in memory is still right, so no other member is needed.
void Driver::report_damaged_snapshot(EntryId file, const Error& damage) {
  if (life_.is_over() || !is_sound() || file != offered_.last || snapshot_files_.is_busy()) return;
  if (!count_damage(damage)) return;
  report_health({HealthReport::Kind::snapshot_damaged, damage.message()});
  is_rewriting_snapshot_ = true;
  save_snapshot();
}

void Driver::suspend_state_machine() {
  ++pending_suspensions_;
  ports_.apply({{}, {}, dispatched_.last, {}, true});
}

void Driver::stop_serving(Error cause) {
  repair_ = std::make_unique<Repair>(
      Repair{.cause = std::move(cause),
             .least = std::max({dispatched_.last.index, commit_at_start_, kBootstrap.index + 1})});
  suspend_state_machine();
  comparisons_.fail_all(Errc::damaged);
  proposals_.fail_all(Errc::damaged);
  reads_.fail_all(Errc::damaged);
  fail_state_requests(Errc::damaged);
}

// --- comparing

void Driver::on_note(const DigestNote& note, Index index) {
  comparisons_.on_note(note, index);
  if (note.kind == DigestNote::Kind::verdict) return on_verdict(note.verdict, index);
  if (note.kind != DigestNote::Kind::question || is_witness() || index <= commit_at_start_) return;
  if (!is_sound() || options_.digest_version == 0) return comparisons_.answer(note.round, {});
  ports_.health().compute_digest(dispatched_, note.round);
}

/// The state machine has not seen the entry at `index`, so a restart meets this verdict again.
void Driver::on_verdict(const DigestComparison& verdict, Index index) {
  metrics_.add(CounterMetric::comparisons, 1);
  metrics_.set(GaugeMetric::disputed, comparisons_.is_disputed() ? 1 : 0);
  ports_.status_changed();
  const std::string where = "at index " + to_string(verdict.index);
  report_missing_digests(verdict);
  if (verdict.is_disputed()) report_health({HealthReport::Kind::disputed, where});
  if (!is_sound()) return review_repair(verdict, index);
  const bool is_replaced = replaced_at_ >= verdict.index;
  // A restart forgets the replacement, so it must begin after this verdict.
  if (is_replaced && !verdict.differing.empty()) snapshotter_.await();
  const NodeId origin = is_replaced ? replaced_by_ : options_.self.id;
  if (!verdict.has_majority || std::ranges::count(verdict.differing, origin) == 0) return;  // R5
  stop_serving({Errc::damaged,
                "its digest " + where +
                    " differs from that of the majority, so apply() is not deterministic, or the "
                    "data were changed"});
  repair_->least = std::max(repair_->least, index);
  report_health({HealthReport::Kind::suspended, repair_->cause.message()});
}

/// A state that was captured before a verdict may be that of a member which it names. If it names
/// this member, a restart from that state would meet the verdict again.
void Driver::review_repair(const DigestComparison& verdict, Index index) {
  using Stage = Repair::Stage;
  const bool is_chosen = verdict.is_disputed() && !repair_->is_automatic;
  if (!verdict.differing.empty() && !is_chosen) repair_->least = std::max(repair_->least, index);
  if (repair_->stage == Stage::installing) return;
  const bool is_outdated =
      repair_->stage == Stage::received && repair_->state.last.index < repair_->least;
  const bool is_paused = repair_->stage == Stage::suspended;
  if (is_outdated || (repair_->is_automatic && is_paused != comparisons_.is_disputed()))
    ask_again();
}

void Driver::report_missing_digests(const DigestComparison& verdict) {
  if (soft_state().role != Role::leader) return;
  for (const NodeId member : other_copies()) {
    const auto answers = std::ranges::count(verdict.agreeing, member) +
                         std::ranges::count(verdict.differing, member);
    if (answers == 0 && is_connected(member))
      report_health({HealthReport::Kind::not_compared, to_string(member)});
  }
}

// --- repairing

void Driver::repair(std::optional<NodeId> source) {
  if (!takes_requests()) return;
  if (is_witness() || (is_sound() && !comparisons_.is_disputed()))
    return report_health({HealthReport::Kind::refused, "the replica is sound"});
  if (source && std::ranges::count(other_copies(), *source) == 0)
    return report_health(
        {HealthReport::Kind::refused, to_string(*source) + " is no other data member"});
  if (!source && comparisons_.is_disputed() && other_copies().size() > 1)
    return report_health(
        {HealthReport::Kind::refused, "the digests are disputed, so the source must be named"});
  if (is_sound() && !can_spare_state(source))
    return report_health({HealthReport::Kind::refused,
                          "the source may need this replica's state to catch up; repeat the "
                          "request when the group has a leader and the source is up to date"});
  if (is_sound()) stop_serving({Errc::damaged, "its digest is disputed"});
  if (repair_->stage > Repair::Stage::asking) return;
  repair_->is_automatic = false;
  repair_->only_source = source;
  ask_again();
}

/// A leader without a state sends no snapshot, so a source that needs one would never be ready.
bool Driver::can_spare_state(std::optional<NodeId> source) const {
  if (soft_state().role != Role::leader) return soft_state().leader.has_value();
  const Index compacted = (snapshot_files_.is_busy() ? dispatched_ : offered_).last.index;
  const std::vector<NodeId> sources = source ? std::vector{*source} : other_copies();
  return std::ranges::any_of(status().progress, [&](const ProgressStatus& follower) {
    return std::ranges::count(sources, follower.node) > 0 && follower.match >= compacted;
  });
}

std::vector<NodeId> Driver::other_copies() const {
  std::vector<NodeId> copies = membership()->all();
  std::erase_if(copies, [this](NodeId member) {
    return member == options_.self.id || membership()->is_witness(member);
  });
  return copies;
}

/// A source remembers no request, so the replica repeats it at each tick.
void Driver::ask_for_state() {
  constexpr std::uint64_t timeouts_per_source = 2;
  constexpr std::uint64_t timeouts_until_report = 10;
  constexpr std::uint64_t timeouts_between_reports = 60;
  if (!wants_state() || !takes_requests() || ports_.health().is_receiving_state()) return;
  std::vector<NodeId> sources = other_copies();
  if (sources.empty() && membership()->contains(options_.self.id) &&
      dispatched_.last.index == status().last)
    return fail({Errc::corrupt_data,
                 repair_->cause.message() + ". No other member has a copy: restore a backup"});

  const std::uint64_t timeout = options_.raft.election_timeout_ticks;
  const std::uint64_t ticks = repair_->asking_ticks++;
  if (ticks % (timeouts_between_reports * timeout) == timeouts_until_report * timeout)
    report_health({is_log_full() ? HealthReport::Kind::no_space : HealthReport::Kind::no_source,
                   repair_->cause.message()});
  std::erase_if(sources, [this](NodeId member) {
    return !is_connected(member) || member != repair_->only_source.value_or(member);
  });
  if (sources.empty() || is_log_full()) return;
  const NodeId source = sources[ticks / (timeouts_per_source * timeout) % sources.size()];
  // No leader has the first term, so an older release drops the message.
  outgoing_.add(
      {{}, options_.self.id, source, kBootstrap.term, HeartbeatResponse{0, repair_->least}});
}

bool Driver::receive_for_repair(const Envelope& envelope) {
  const auto* request = std::get_if<HeartbeatResponse>(&envelope.message);
  if (request != nullptr && request->wants_state != Index{0}) {
    send_state(envelope.from, request->wants_state);
    return true;
  }
  const auto* offer = std::get_if<SnapshotRequest>(&envelope.message);
  if (offer == nullptr || envelope.term != kRepairTerm) return false;
  snapshot_files_.received(offer->snapshot.last);
  metrics_.add(CounterMetric::snapshots_received, 1);
  if (!wants_state() || envelope.from != repair_->only_source.value_or(envelope.from)) return true;
  if (std::ranges::count(other_copies(), envelope.from) == 0) return true;
  if (offer->snapshot.last.index < repair_->least) return true;  // R3
  repair_->stage = Repair::Stage::received;
  repair_->state = offer->snapshot;
  repair_->source = envelope.from;
  snapshot_files_.keep_for_repair(offer->snapshot.last);
  return true;
}

void Driver::send_state(NodeId to, Index least) {
  if (is_witness() || !state_to_capture() || snapshot_files_.is_restoring()) return;  // R2
  if (dispatched_.last.index < least || std::ranges::count(other_copies(), to) == 0) return;
  if (options_.kind == StateMachineKind::in_memory && offered_.last.index < least) {
    snapshotter_.await();
    return maybe_save_snapshot();
  }
  if (snapshot_sends_.begin(to))
    ports_.send_snapshot({{}, options_.self.id, to, kRepairTerm, SnapshotRequest{offered_}},
                         dispatched_);
}

void Driver::install_state() {
  if (is_sound() || repair_->stage != Repair::Stage::received || !takes_requests()) return;
  // R4: the state must never be ahead of the log, and no compaction may cut what is replayed.
  if (dispatched_.last.index < repair_->state.last.index || snapshot_files_.is_busy()) return;
  repair_->stage = Repair::Stage::installing;
  replaced_at_ = dispatched_.last.index;
  replaced_by_ = repair_->source;
  report_health(
      {HealthReport::Kind::installing, "as of index " + to_string(repair_->state.last.index)});
  ports_.health().rebuild_state(repair_->state, dispatched_.last);
}

void Driver::repaired(const SnapshotMeta& state, const Result<void>& outcome) {
  if (life_.is_over()) return;
  handover_.on_applied();
  if (outcome && state.last.index < repair_->least) {  // A verdict has come meanwhile.
    suspend_state_machine();
    return ask_again();
  }
  if (outcome) {
    // The next start must not go back to the old snapshot.
    snapshot_saved(state, {});
    return resume_serving();
  }
  if (!is_damage(outcome.error())) return fail(outcome.error());
  // With not_found, the leader's snapshot has replaced the log, or the file was dropped meanwhile.
  if (outcome.error() != Errc::not_found && !count_damage(outcome.error())) return;
  repair_->cause = outcome.error();
  repair_->least = dispatched_.last.index;
  ask_again();
}

void Driver::resume_serving() {
  repair_.reset();
  snapshot_files_.keep_for_repair({});
  metrics_.add(CounterMetric::repairs, 1);
  report_health({HealthReport::Kind::repaired});
  maybe_save_snapshot();
  comparisons_.ask({});
}

}  // namespace raftkit::driver
