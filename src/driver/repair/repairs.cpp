#include "driver/repair/repairs.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "driver/reports/report_exchange.hpp"
#include "driver/requests/publication.hpp"

namespace raftkit::driver {

namespace {

bool has_answered(const DigestComparison& verdict, NodeId member) {
  return std::ranges::contains(verdict.agreeing, member) ||
         std::ranges::contains(verdict.differing, member);
}

}  // namespace

Repairs::Repairs(const DriverState& state, const Recovered& recovered, Parts parts)
    : state_(state),
      parts_(parts),
      damage_at_start_(recovered.damage ? std::make_unique<Error>(*recovered.damage) : nullptr),
      budget_(state.options().max_repairs),
      commit_at_start_(recovered.initial.hard_state.commit) {
  if (!recovered.lost) return;
  auto of_log = std::make_unique<LogRepair>(state, *recovered.lost, parts.reports, parts.ports);
  repair_ = std::make_unique<Repair>(Repair{of_log->describe(), Stage::asking});
  repair_->of_log = std::move(of_log);
}

void Repairs::start() {
  if (lacks_entries() && count_damage(repair_->cause))
    report({HealthReport::Kind::entries_lost, repair_->cause.message()});
  if (const auto damage = std::exchange(damage_at_start_, nullptr)) report_damage(*damage);
}

void Repairs::succeed(const Repairs& before) {
  const Repair& repair = *before.repair_;
  if (repair.of_log->state_source() != NodeId{0} && parts_.retention.files().is_restoring()) {
    note_copy(repair.of_log->state(), repair.of_log->state_source());
  } else if (repair.postponed) {
    report_damage(repair.postponed->first, repair.postponed->second);
  }
  parts_.metrics.add(CounterMetric::repairs, 1);
  report({HealthReport::Kind::log_whole});
}

ReplicaHealth Repairs::health() const {
  if (is_sound()) return ReplicaHealth::sound;
  return repair_->stage == Stage::suspended ? ReplicaHealth::suspended : ReplicaHealth::repairing;
}

void Repairs::report(const HealthReport& report) {
  parts_.metrics.set(GaugeMetric::repairing,
                     is_damaged() && repair_->stage != Stage::suspended ? 1 : 0);
  parts_.metrics.set(GaugeMetric::suspended, health() == ReplicaHealth::suspended ? 1 : 0);
  parts_.handover.set_unsound(!is_sound());
  parts_.ports.own().observe_health(report);
  parts_.ports.own().status_changed();
}

// --- noticing

bool Repairs::count_damage(const Error& damage) {
  parts_.metrics.add(CounterMetric::damage_found, 1);
  const auto allowed = budget_.take(parts_.ports.now(), damage);
  if (!allowed) parts_.failures.fail(allowed.error());
  return allowed.has_value();
}

void Repairs::report_damage(const Error& damage, UntilRepaired meanwhile) {
  const bool keeps_serving = meanwhile == UntilRepaired::keep_serving;
  if (state_.life().is_over() || state_.is_witness()) return;
  if (lacks_entries() && !(repair_->postponed && keeps_serving))
    repair_->postponed.emplace(damage, meanwhile);
  if (!is_sound() || (is_damaged() && keeps_serving)) return;  // It would change nothing.
  if (!is_damaged() && !count_damage(damage)) return;
  keeps_serving ? begin_repair(damage) : stop_serving(damage);
  repair_->is_automatic = true;
  compare_sources();
  ask_again();
}

void Repairs::report_intact() {
  if (is_damaged() && is_sound() && !state_.life().is_over()) end_repair();
}

/// The transfer begins meanwhile. Only the lack of a leader keeps the replica waiting for long: it
/// could not serve then anyway.
void Repairs::compare_sources() {
  if (state_.options().digest_version == 0 || other_copies().size() < 2) return;
  repair_->awaits_comparison = true;
  parts_.comparisons.ask_for_repair([this](error_code code, const DigestComparison&) {
    constexpr std::uint8_t most_failures = 3;
    if (repair_ == nullptr) return;
    repair_->awaits_comparison = false;
    if (!code || code == Errc::stopped || code == Errc::damaged) return;
    if (code == Errc::no_leader || ++repair_->failed_comparisons < most_failures) compare_sources();
  });
}

bool Repairs::allows_snapshot() const {
  if (!is_damaged()) return true;
  return is_sound() && repair_->stage < Stage::received && !is_receiving() &&
         !(repair_->was_overtaken && wants_state());
}

bool Repairs::is_receiving() const {
  return wants_state() && parts_.ports.own().is_receiving_state();
}

void Repairs::ask_again() {
  parts_.retention.files().keep_for_repair({});
  if (repair_->is_automatic && parts_.comparisons.is_disputed()) {
    repair_->stage = Stage::suspended;
    if (is_sound()) return report({HealthReport::Kind::disputed, repair_->cause.message()});
    return report({HealthReport::Kind::suspended,
                   repair_->cause.message() + ", and the digests of the members are disputed"});
  }
  repair_->stage = Stage::asking;
  report({is_sound() ? HealthReport::Kind::damaged_but_serving : HealthReport::Kind::damaged,
          repair_->cause.message()});
}

/// The state in memory is still right, so no other member is needed.
void Repairs::report_damaged_snapshot(EntryId file, const Error& damage) {
  LogRetention& retention = parts_.retention;
  if (state_.life().is_over() || is_damaged() || file != retention.offered().last) return;
  if (retention.is_busy() || !count_damage(damage)) return;
  report({HealthReport::Kind::snapshot_damaged, damage.message()});
  is_rewriting_snapshot_ = true;
  retention.save();
}

void Repairs::on_snapshot_saved() {
  if (std::exchange(is_rewriting_snapshot_, false)) parts_.metrics.add(CounterMetric::repairs, 1);
}

void Repairs::suspend_state_machine() {
  ++pending_suspensions_;
  parts_.ports.own().apply({{}, {}, state_.dispatched().last, {}, true});
}

/// The only other copy may lag, and need this member's state to catch up. No comparison can have
/// outvoted it since the members last changed, so its state need only fit this member's log. (R3)
/// An unconfirmed copy has had such a state already, and must not fetch the same one for ever.
void Repairs::begin_repair(Error cause) {
  const std::vector<NodeId> others = other_copies();
  const bool has_one_source = others.size() == 1 && state_.membership()->is_voter(others.front());
  const Index least = has_one_source && parts_.publication.origin() == NodeId{0}
                          ? std::max(state_.members_since(), parts_.retention.offered().last.index)
                          : std::max(state_.dispatched().last.index, commit_at_start_);
  repair_ = std::make_unique<Repair>(
      Repair{.cause = std::move(cause), .least = std::max(least, kBootstrap.index + 1)});
}

void Repairs::stop_serving(Error cause) {
  begin_repair(std::move(cause));
  suspend();
}

void Repairs::suspend() {
  suspend_state_machine();
  parts_.failures.mark_unsound();
}

// --- comparing

void Repairs::on_note(const DigestNote& note, Index index) {
  parts_.comparisons.on_note(note, index);
  if (note.kind == DigestNote::Kind::verdict) return on_verdict(note, index);
  if (note.kind != DigestNote::Kind::question || state_.is_witness() || index <= commit_at_start_)
    return;
  if (note.is_of_results) return parts_.results.on_question(note, index);
  if (is_damaged() || state_.options().digest_version == 0)
    return parts_.comparisons.answer(note.round, {});
  parts_.ports.own().compute_digest(state_.dispatched(), note.round);
}

/// The state machine has not seen the entry at `index`, so a restart meets this verdict again.
void Repairs::on_verdict(const DigestNote& note, Index index) {
  const DigestComparison& verdict = note.verdict;
  parts_.metrics.add(CounterMetric::comparisons, 1);
  parts_.metrics.set(GaugeMetric::disputed, parts_.comparisons.is_disputed() ? 1 : 0);
  parts_.ports.own().status_changed();
  const std::string where =
      (note.is_of_results ? "in the results up to index " : "at index ") + to_string(verdict.index);
  note.is_of_results ? parts_.results.on_judged(note.since) : report_missing_digests(verdict);
  if (verdict.is_disputed()) report({HealthReport::Kind::disputed, where});
  if (is_damaged()) review_repair(verdict, index);
  if (!is_sound()) return;
  const bool is_replaced = replaced_.index >= verdict.index;
  // A restart forgets the replacement, so it must begin after this verdict.
  if (is_replaced && !verdict.differing.empty()) parts_.retention.schedule().await();
  if (!is_replaced && !note.is_of_results) confirm_copy(verdict);
  const NodeId origin = is_replaced ? replaced_.source : state_.options().self.id;
  if (!verdict.has_majority || !std::ranges::contains(verdict.differing, origin)) return;  // R5
  stop_serving({Errc::damaged,
                note.is_of_results
                    ? "it differs from the majority " + where +
                          ", so apply() is not deterministic, or a release has changed a command "
                          "or its result without a new version"
                    : "its digest " + where +
                          " differs from that of the majority, so apply() is not deterministic, or "
                          "the data were changed"});
  repair_->least = std::max(repair_->least, index);
  report({HealthReport::Kind::suspended, repair_->cause.message()});
}

void Repairs::note_copy(const SnapshotMeta& state, NodeId source) {
  if (state_.options().digest_version == 0 || state_.is_witness()) return;
  const Member* sender = state.membership->find(source);
  const NodeId origin = sender == nullptr ? NodeId{0} : origin_of(*sender);
  parts_.publication.set_origin(origin == NodeId{0} ? source : origin);
}

/// A voter that was not compared might contradict the copy and its origin.
void Repairs::confirm_copy(const DigestComparison& verdict) {
  const Membership& members = *state_.membership();
  const auto is_missing = [&](NodeId voter) {
    return !members.is_witness(voter) && !has_answered(verdict, voter);
  };
  if (verdict.has_majority && verdict.index > commit_at_start_ &&
      std::ranges::contains(verdict.agreeing, state_.options().self.id) &&
      std::ranges::none_of(members.voters, is_missing))
    parts_.publication.set_origin({});
}

/// A state that was captured before a verdict may be that of a member which it names. If it names
/// this member, a restart from that state would meet the verdict again.
void Repairs::review_repair(const DigestComparison& verdict, Index index) {
  const bool is_chosen = verdict.is_disputed() && !repair_->is_automatic;
  if (!verdict.differing.empty() && !is_chosen) repair_->least = std::max(repair_->least, index);
  if (repair_->stage == Stage::installing) return;
  const bool is_outdated =
      repair_->stage == Stage::received && repair_->state.last.index < repair_->least;
  const bool is_paused = repair_->stage == Stage::suspended;
  if (is_outdated || (repair_->is_automatic && is_paused != parts_.comparisons.is_disputed()))
    ask_again();
}

void Repairs::report_missing_digests(const DigestComparison& verdict) {
  if (!state_.leads()) return;
  for (const NodeId member : other_copies()) {
    if (!has_answered(verdict, member) && state_.is_connected(member) &&
        parts_.reports.health_of(member).has_state())
      report({HealthReport::Kind::not_compared, to_string(member)});
  }
}

// --- repairing

void Repairs::repair(std::optional<NodeId> source) {
  if (!state_.takes_requests()) return;
  if (lacks_entries()) return report({HealthReport::Kind::refused, "the log is repaired first"});
  if (state_.is_witness() || (is_sound() && !parts_.comparisons.is_disputed() && !source))
    return report({HealthReport::Kind::refused, "the replica is healthy"});
  if (source && !std::ranges::contains(other_copies(), *source))
    return report({HealthReport::Kind::refused, to_string(*source) + " is no other data member"});
  if (!source && parts_.comparisons.is_disputed() && other_copies().size() > 1)
    return report(
        {HealthReport::Kind::refused, "the digests are disputed, so the source must be named"});
  if (is_sound() && !can_spare_state(source))
    return report({HealthReport::Kind::refused,
                   "the source may need this replica's state to catch up; repeat the "
                   "request when the group has a leader and the source is up to date"});
  if (is_sound()) stop_serving({Errc::damaged, "its state is disputed"});
  if (repair_->stage > Stage::asking) return;
  repair_->is_automatic = false;
  repair_->only_source = source;
  ask_again();
}

/// A leader without a state sends no snapshot, so a source that needs one would never be ready.
bool Repairs::can_spare_state(std::optional<NodeId> source) const {
  if (!state_.leads()) return state_.soft_state().leader.has_value();
  const LogRetention& retention = parts_.retention;
  const Index compacted =
      (retention.is_busy() ? state_.dispatched() : retention.offered()).last.index;
  const std::vector<NodeId> sources = source ? std::vector{*source} : other_copies();
  return std::ranges::any_of(state_.status().progress, [&](const ProgressStatus& follower) {
    return std::ranges::contains(sources, follower.node) && follower.match >= compacted;
  });
}

std::vector<NodeId> Repairs::other_copies() const {
  std::vector<NodeId> copies = state_.membership()->all();
  std::erase_if(copies, [this](NodeId member) {
    return member == state_.options().self.id || state_.membership()->is_witness(member);
  });
  return copies;
}

void Repairs::report_waiting(std::uint64_t ticks) {
  using Kind = HealthReport::Kind;
  constexpr std::uint64_t timeouts_until_report = 10;
  constexpr std::uint64_t timeouts_between_reports = 60;
  const std::uint64_t timeout = state_.options().raft.election_timeout_ticks;
  if (ticks % (timeouts_between_reports * timeout) != timeouts_until_report * timeout) return;
  const Kind lack = lacks_entries() ? Kind::no_entry_source : Kind::no_source;
  report({state_.is_log_full() ? Kind::no_space : lack, repair_->cause.message()});
}

/// A source remembers no request, so the replica repeats it at each tick.
void Repairs::tick() {
  constexpr std::uint64_t timeouts_per_source = 2;
  if (!wants_state() || !state_.takes_requests() || parts_.ports.own().is_receiving_state()) return;
  const std::uint64_t ticks = repair_->asking_ticks++;
  report_waiting(ticks);
  if (lacks_entries()) return repair_->of_log->tick();
  std::vector<NodeId> sources = other_copies();
  if (repair_->only_source && !std::ranges::contains(sources, *repair_->only_source)) {
    repair_->only_source.reset();
    repair_->is_automatic = true;
    compare_sources();
    return ask_again();
  }
  if (sources.empty() && !is_sound() && state_.membership()->contains(state_.options().self.id) &&
      state_.dispatched().last.index == state_.status().last)
    return parts_.failures.fail(
        {Errc::corrupt_data,
         repair_->cause.message() + ". No other member has a copy: restore a backup"});

  const std::uint64_t timeout = state_.options().raft.election_timeout_ticks;
  std::erase_if(sources, [this](NodeId member) {
    return !state_.is_connected(member) || member != repair_->only_source.value_or(member);
  });
  if (sources.empty() || state_.is_log_full()) {
    repair_->was_overtaken = false;
    return;
  }
  repair_->least = std::max(repair_->least, parts_.retention.offered().last.index);
  const NodeId source = sources[ticks / (timeouts_per_source * timeout) % sources.size()];
  parts_.outgoing.add(state_request(repair_->least).between(state_.options().self.id, source));
}

bool Repairs::serve(const Envelope& envelope) {
  if (const auto least = as_state_request(envelope)) {
    send_state(envelope.from, *least);
    return true;
  }
  const auto wanted = as_entries_request(envelope);
  if (wanted) entry_source_.on_request(envelope.from, wanted->first, wanted->last);
  return wanted.has_value();
}

bool Repairs::receive(const Envelope& envelope) {
  if (serve(envelope)) return true;
  if (lacks_entries()) {  // L2
    repair_->of_log->receive(envelope);
    if (repair_->of_log->is_complete()) repair_->stage = Stage::installing;
    return true;
  }
  if (as_entries_answer(envelope) != nullptr) return true;  // The entries come too late.
  if (!std::holds_alternative<SnapshotRequest>(envelope.message)) return false;
  const SnapshotRequest* offer = as_state_offer(envelope);
  if (offer == nullptr) {
    if (envelope.term >= state_.term()) last_sender_ = envelope.from;
    return false;
  }
  parts_.retention.files().received(offer->snapshot.last);
  parts_.metrics.add(CounterMetric::snapshots_received, 1);
  if (!wants_state() || envelope.from != repair_->only_source.value_or(envelope.from)) return true;
  if (!std::ranges::contains(other_copies(), envelope.from)) return true;
  repair_->was_overtaken =
      repair_->was_overtaken || offer->snapshot.last.index < parts_.retention.offered().last.index;
  if (offer->snapshot.last.index < repair_->least) return true;  // R3
  repair_->stage = Stage::received;
  repair_->state = offer->snapshot;
  repair_->source = envelope.from;
  parts_.retention.files().keep_for_repair(offer->snapshot.last);
  return true;
}

void Repairs::send_state(NodeId to, Index least) {
  LogRetention& retention = parts_.retention;
  const auto state = state_.state_to_capture();
  if (state_.is_witness() || !state || is_damaged() || retention.files().is_restoring())
    return;  // R2
  if (state->last.index < least || !state_.membership()->contains(to)) return;
  const DriverOptions& options = state_.options();
  if (options.kind == StateMachineKind::in_memory && retention.offered().last.index < least) {
    retention.schedule().await();
    return retention.maybe_save();
  }
  if (!parts_.sends.begin(to)) return;
  parts_.ports.send_snapshot(state_offer(retention.offered()).between(options.self.id, to), *state);
}

void Repairs::flush() {
  if (!is_damaged() || repair_->stage != Stage::received || !state_.takes_requests()) return;
  // R4: the state must never be ahead of the log, and no compaction may cut what is replayed.
  const EntryId last = state_.dispatched().last;
  if (last.index < repair_->state.last.index || parts_.retention.is_busy()) return;
  if (repair_->is_automatic && repair_->awaits_comparison) return;
  if (is_sound()) {
    if (repair_->state.last.index < parts_.retention.offered().last.index) return ask_again();
    suspend();
  }
  repair_->stage = Stage::installing;
  replaced_ = {last.index, repair_->source};
  note_copy(repair_->state, repair_->source);
  report({HealthReport::Kind::installing, "as of index " + to_string(repair_->state.last.index)});
  parts_.ports.own().rebuild_state(repair_->state, last);
}

void Repairs::rebuilt(const SnapshotMeta& state, const Result<void>& outcome) {
  if (state_.life().is_over()) return;
  parts_.handover.on_applied();
  if (outcome && state.last.index < repair_->least) {  // A verdict has come meanwhile.
    suspend_state_machine();
    return ask_again();
  }
  if (outcome) {
    // The next start must not go back to the old snapshot.
    parts_.retention.on_saved(state, {});
    on_snapshot_saved();
    return resume_serving();
  }
  if (!is_damage(outcome.error())) return parts_.failures.fail(outcome.error());
  // With not_found, the leader's snapshot has replaced the log, or the file was dropped meanwhile.
  if (outcome.error() != Errc::not_found && !count_damage(outcome.error())) return;
  repair_->cause = outcome.error();
  repair_->least = state_.dispatched().last.index;
  ask_again();
}

void Repairs::on_installed(const SnapshotMeta& snapshot) {
  replaced_ = {snapshot.last.index, {}};
  if (snapshot.last.index > kBootstrap.index) note_copy(snapshot, last_sender_);
}

void Repairs::on_restored() {
  if (is_damaged() && pending_suspensions_ == 0) resume_serving();
}

void Repairs::end_repair() {
  repair_.reset();
  parts_.failures.mark_sound();
  parts_.retention.files().keep_for_repair({});
  report({HealthReport::Kind::repaired});
  parts_.retention.maybe_save();
}

void Repairs::resume_serving() {
  parts_.metrics.add(CounterMetric::repairs, 1);
  end_repair();
  parts_.comparisons.ask({});
  if (state_.options().digest_version == 0 && parts_.comparisons.is_disputed())
    parts_.results.ask();
}

}  // namespace raftkit::driver
