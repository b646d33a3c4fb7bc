// The checks and repairs of one group.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "driver/replay.hpp"
#include "runtime/node_impl.hpp"

namespace raftkit::runtime {

// --- the embedder's calls

void Group::compare(detail::Completion<error_code, DigestComparison> done) {
  as_request(
      [this, done = std::move(done)]() mutable { driver().comparisons().ask(std::move(done)); });
}

void Group::report_damage(Error damage) {
  as_request([this, damage = std::move(damage)] { driver().repairs().report_damage(damage); });
}

void Group::repair(std::optional<NodeId> source) {
  as_request([this, source] { driver().repairs().repair(source); });
}

// --- checks

/// Only a comparison wakes the group.
void Group::check() {
  const driver::Driver& own = replica_->driver();
  const bool compares =
      own.options().digest_version > 0 && own.leads() && own.comparisons().is_due();
  if (compares) compare({});
  const bool is_read = std::exchange(was_compared_, false) || compares;
  if (!is_read || own.options().kind == StateMachineKind::in_memory) verify_stored_state();
}

void Group::verify_stored_state() {
  const driver::Driver& own = replica_->driver();
  const auto state = own.state_to_capture();
  if (!state) return;
  if (own.options().kind == StateMachineKind::on_disk) {
    if (own.options().digest_version > 0) scan_state(*state, std::nullopt);
    return;
  }
  const EntryId file = own.retention().offered().last;
  if (file.index <= driver::kBootstrap.index) return;
  const auto open = [this, file]() -> Result<std::unique_ptr<DigestSource>> {
    auto content = base::not_null(Errc::io_error, "SnapshotStore::open", snapshots_->open(file));
    if (!content) return std::move(content).error();
    return make_digest_source(*std::move(content));
  };
  scan(open, [this, file](const Result<std::uint64_t>& read) {
    if (!read && driver::is_damage(read.error()))
      driver().repairs().report_damaged_snapshot(file, read.error());
  });
}

/// The error may also be the receiver's.
void Group::on_transfer_failed(const Error& error) {
  if (error == Errc::damaged) return driver().repairs().report_damage(error);
  if (driver::is_damage(error) && engine_->options().health.max_repairs > 0) verify_stored_state();
}

void Group::compute_digest(const SnapshotMeta& state, std::uint64_t round) {
  was_compared_ = true;
  scan_state(state, round);
}

void Group::scan_state(const SnapshotMeta& state, std::optional<std::uint64_t> round) {
  const auto open = [this, state] {
    return base::not_null(Errc::state_machine_failed,
                          "StateMachine::capture_digest",
                          state_machine_.capture_digest(state));
  };
  scan(open, [this, round](const Result<std::uint64_t>& digest) {
    if (!digest && (digest.error() == Errc::damaged || digest.error() == Errc::corrupt_data)) {
      driver().repairs().report_damage(digest.error());
    } else if (!digest && digest.error() != Errc::stopped) {
      log_.log(LogLevel::warn,
               "digest_failed",
               "the state could not be checked",
               {{"error", digest.error().message()}});
    }
    if (!round) return;
    replica_->request(
        [this, round = *round, value = digest ? std::optional(*digest) : std::nullopt] {
          driver().comparisons().answer(round, value);
        });
  });
}

void Group::scan(std::function<Result<std::unique_ptr<DigestSource>>()> open, Scans::Done done) {
  auto report = [this, done = std::move(done)](const Result<std::uint64_t>& digest) {
    in_strand([done, digest] { done(digest); });
  };
  apply_.look(
      [this, open = std::move(open), report = std::move(report)](const Result<void>& state) {
        if (!state) return report(Errc::stopped);
        if (apply_.scans().is_full()) return report(Errc::overloaded);
        auto source = base::no_throw(Errc::state_machine_failed, open);
        if (!source) return report(source.error());
        apply_.scans().add(*std::move(source), report);
        in_strand([this] { engine_->scrubber().request_step(group_); });
      });
}

void Group::step_scan(std::size_t bytes) {
  if (life_ != Life::running) return;
  apply_.step_scan(bytes,
                   [this] { in_strand([this] { engine_->scrubber().request_step(group_); }); });
}

// --- repairs

void Group::rebuild_state(const SnapshotMeta& snapshot, EntryId last) {
  const auto catch_up = [this, snapshot, last](Result<void> outcome) {
    const auto apply = [this](driver::ApplyBatch& batch) {
      state_machine_.apply(batch.commands, batch.last, batch.results);
      if (tracer_ != nullptr) tracer_->on_replayed(batch);
    };
    if (outcome) outcome = driver::replay(engine_->log(), group_, snapshot, last.index, apply);
    if (tracer_ != nullptr && outcome) tracer_->on_rebuilt(last.index);
    in_strand([this, snapshot, outcome] { driver().repairs().rebuilt(snapshot, outcome); });
    return outcome;
  };
  apply_.restore(snapshot, catch_up);
}

void Group::observe_health(const driver::HealthReport& report) {
  using Kind = driver::HealthReport::Kind;
  const auto say = [&](LogLevel level, const char* event, const char* text) {
    log_.log(level, event, text, {{"detail", report.detail}});
  };
  switch (report.kind) {
    case Kind::damaged:
      return say(LogLevel::error,
                 "repair_started",
                 "this replica has stopped serving, and asks the other members for their state");
    case Kind::suspended:
      return say(LogLevel::error,
                 "replica_suspended",
                 "this replica has stopped serving, and its log grows; copy its data if you want "
                 "to examine them, and then repair it with SIGUSR2 or Node::repair()");
    case Kind::no_source:
      return say(LogLevel::error,
                 "repair_waits",
                 "no other member has sent its state; start a sound member of release 0.4.0 or "
                 "later, or restore a backup if all copies are damaged");
    case Kind::no_space:
      return say(
          LogLevel::error,
          "repair_waits",
          "the disk is full, and the log cannot shrink before the repair; free or add disk space");
    case Kind::not_compared:
      return say(LogLevel::warn,
                 "member_not_compared",
                 "a connected member gave no digest in time; it is slow, damaged, or runs another "
                 "release");
    case Kind::installing:
      return say(LogLevel::info, "repair_installing", "installing the state of another member");
    case Kind::repaired:
      return log_.log(
          LogLevel::info, "repaired", "this replica has a sound state, and serves again");
    case Kind::refused:
      return say(LogLevel::warn, "repair_refused", "the request for a repair is ignored");
    case Kind::snapshot_damaged:
      return say(LogLevel::error,
                 "snapshot_damaged",
                 "the stored snapshot is damaged, so a new one is being saved; check the disk");
    case Kind::disputed:
      return say(LogLevel::error,
                 "digests_disputed",
                 "the replicas differ, and no majority shows which are right; find the right one, "
                 "and repair or replace the others");
  }
}

}  // namespace raftkit::runtime
