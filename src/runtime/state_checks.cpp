#include "runtime/state_checks.hpp"

#include <utility>

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

/// Only a comparison wakes the group.
void StateChecks::take_turn() {
  const driver::Driver& own = group_.replica().driver();
  const bool compares =
      own.options().digest_version > 0 && own.leads() && own.comparisons().is_due();
  if (compares) group_.ask([](driver::Driver& driver) { driver.comparisons().ask({}); });
  const bool is_read = std::exchange(was_compared_, false) || compares;
  if (!is_read || own.options().kind == StateMachineKind::in_memory) verify_stored_state();
}

void StateChecks::verify_stored_state() {
  const driver::Driver& own = group_.replica().driver();
  const auto state = own.state_to_capture();
  if (!state) return;
  if (own.options().kind == StateMachineKind::on_disk) {
    if (own.options().digest_version > 0) scan_state(*state, std::nullopt);
    return;
  }
  const EntryId file = own.retention().offered().last;
  if (file.index <= driver::kBootstrap.index) return;
  const auto open = [this, file]() -> Result<std::unique_ptr<DigestSource>> {
    auto content =
        base::not_null(Errc::io_error, "SnapshotStore::open", group_.snapshots().open(file));
    if (!content) return std::move(content).error();
    return make_digest_source(*std::move(content));
  };
  scan(open, [this, file](const Result<std::uint64_t>& read) {
    if (!read && driver::is_damage(read.error()))
      group_.driver().repairs().report_damaged_snapshot(file, read.error());
  });
}

/// The error may also be the receiver's.
void StateChecks::on_transfer_failed(const Error& error) {
  if (error == Errc::damaged) return group_.driver().repairs().report_damage(error);
  if (driver::is_damage(error) && group_.engine().options().health.max_repairs > 0)
    verify_stored_state();
}

void StateChecks::compute_digest(const SnapshotMeta& state, std::uint64_t round) {
  was_compared_ = true;
  scan_state(state, round);
}

void StateChecks::scan_state(const SnapshotMeta& state, std::optional<std::uint64_t> round) {
  const auto open = [this, state] {
    return base::not_null(Errc::state_machine_failed,
                          "StateMachine::capture_digest",
                          group_.state_machine().capture_digest(state));
  };
  scan(open, [this, round](const Result<std::uint64_t>& digest) {
    if (!digest && (digest.error() == Errc::damaged || digest.error() == Errc::corrupt_data)) {
      group_.driver().repairs().report_damage(digest.error());
    } else if (!digest && digest.error() != Errc::stopped) {
      group_.log().log(LogLevel::warn,
                       "digest_failed",
                       "the state could not be checked",
                       {{"error", digest.error().message()}});
    }
    if (!round) return;
    group_.replica().request(
        [this, round = *round, value = digest ? std::optional(*digest) : std::nullopt] {
          group_.driver().comparisons().answer(round, value);
        });
  });
}

void StateChecks::scan(std::function<Result<std::unique_ptr<DigestSource>>()> open,
                       Scans::Done done) {
  auto report = [this, done = std::move(done)](const Result<std::uint64_t>& digest) {
    group_.in_strand([done, digest] { done(digest); });
  };
  group_.apply_worker().look(
      [this, open = std::move(open), report = std::move(report)](const Result<void>& state) {
        if (!state) return report(Errc::stopped);
        if (group_.apply_worker().scans().is_full()) return report(Errc::overloaded);
        auto source = base::no_throw(Errc::state_machine_failed, open);
        if (!source) return report(source.error());
        group_.apply_worker().scans().add(*std::move(source), report);
        request_step();
      });
}

void StateChecks::step(std::size_t bytes) {
  if (group_.phase() == Group::Phase::running)
    group_.apply_worker().step_scan(bytes, [this] { request_step(); });
}

void StateChecks::request_step() {
  group_.in_strand([this] { group_.engine().scrubber().request_step(group_.id()); });
}

}  // namespace raftkit::runtime
