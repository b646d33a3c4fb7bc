// What the driver of a group asks for, and what its state machine reports.
#include "raftkit/crc32c.hpp"

#include "base/no_throw.hpp"
#include "core/vote_tally.hpp"
#include "driver/repair/replay.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

// --- the log and the snapshot store

void Group::read_entries(const FetchRequest& request) {
  engine_->in_background([this, request] {
    auto entries = base::no_throw(Errc::storage_failed, [&] {
      return engine_->log().read({.group = id_,
                                  .first = request.first,
                                  .last = request.last,
                                  .max_bytes = request.max_bytes,
                                  .accepts_lost = true});
    });
    in_strand([this, id = request.id, entries = std::move(entries)]() mutable {
      if (!entries && entries.error() == Errc::corrupt_data &&
          engine_->options().health.max_repairs > 0) {
        engine_->scrubber().suspect_log(id_, entries.error());
        entries = Errc::unavailable;
      }
      replica_->fetched(id, std::move(entries));
    });
  });
}

void Group::drop_snapshot(EntryId last) {
  engine_->in_background([this, last] {
    const auto removed = base::no_throw(Errc::io_error, [&] { return snapshots_->remove(last); });
    if (!removed) {
      log_.log(LogLevel::warn,
               "snapshot_remove_failed",
               "an obsolete snapshot could not be removed",
               {{"error", removed.error().message()}});
    }
  });
}

// --- the state machine

void Group::apply(driver::ApplyBatch batch) {
  timer_.on_dispatch(replica_->driver().leads());
  if (applies_on_strand_) return apply_.apply_here(std::move(batch));
  if (batch.commands.empty() || !batch.own.empty()) return apply_.apply(std::move(batch));
  apply_.hold(std::move(batch));
  may_hold_commands_ = true;
}

/// A typed machine can be seen only through queries and watches. One on bytes may act in apply().
void Group::review_apply_delay() {
  if (!may_hold_commands_) return;
  const driver::ApplyDelay delay =
      replica_->driver().apply_delay(level_of_typed() == nullptr || !watches_.is_empty());
  may_hold_commands_ = delay != driver::ApplyDelay::none;
  if (delay != driver::ApplyDelay::until_tick) apply_.hurry(delay);
}

void Group::on_applied(driver::ApplyBatch batch, Result<void> outcome) {
  if (tracer_ != nullptr)
    outcome ? tracer_->on_applied(batch) : tracer_->on_skipped(batch.last.index);
  batch.checksums.reserve(batch.results.size());
  for (const Bytes& result : batch.results)
    batch.checksums.push_back(crc32c(result.span()));
  auto next = outcome ? timer_.ask(batch.last.term) : std::optional<GroupTimer::Next>();
  in_strand([this,
             batch = std::move(batch),
             outcome = std::move(outcome),
             next = std::move(next)]() mutable {
    timer_.set(std::move(next));
    driver().applied(std::move(batch), outcome);
    watches_.on_applied();
  });
}

void Group::on_room(Result<void> room) {
  in_strand([this, room = std::move(room)] {
    if (!room) {
      state_lacks_ = base::what_is_lacking(room.error().message());
      fail_captures();
    }
    if (room) {
      log_.log(LogLevel::info, "state_has_room", "the state machine has disk space again");
    } else if (!driver().is_state_full()) {
      log_.log(
          LogLevel::error,
          "state_full",
          state_lacks_ == base::Lacking::disk_space
              ? "no disk space for the state machine: the replica pauses until disk space is freed"
              : "the state machine cannot use its files: the replica pauses until it can",
          {{"error", room.error().message()}});
    }
    driver().set_state_full(!room);
    // Each attempt to restore a snapshot may fill the disk for the other groups.
    const std::uint32_t most = driver().retention().files().is_restoring() ? 64 : 4;
    paused_timeouts_ = room ? 0 : std::clamp(2 * paused_timeouts_, 1U, most);
    ticks_until_resume_ = paused_timeouts_ * engine_->options().hub.election_timeout_ticks;
    engine_->watch_requests(id_);
  });
}

void Group::restore(const SnapshotMeta& snapshot) {
  log_.log(LogLevel::info,
           "snapshot_restore",
           "restoring the state machine from a snapshot",
           {{"index", to_string(snapshot.last.index)}});
  apply_.restore(snapshot);
}

void Group::on_restored(SnapshotMeta snapshot, Result<void> outcome) {
  if (tracer_ != nullptr)
    outcome ? tracer_->on_restored(snapshot) : tracer_->on_skipped(snapshot.last.index);
  in_strand([this, snapshot = std::move(snapshot), outcome = std::move(outcome)] {
    driver().restored(snapshot, outcome);
    watches_.on_applied();
  });
}

void Group::save_snapshot(const SnapshotMeta& snapshot) {
  if (replica_->driver().retention().needs_sizes()) {
    const bool is_on_disk = replica_->driver().options().kind == StateMachineKind::on_disk;
    apply_.look([this, snapshot, is_on_disk](const Result<void>& state) {
      const auto sizes = base::no_throw(Errc::state_machine_failed, [&]() -> Result<Sizes> {
        const auto free = snapshots_->free_bytes();
        if (!state || !free) return Sizes();
        if (!is_on_disk) return Sizes{*free / 2, std::nullopt};
        const auto source = capture_now(snapshot);
        return Sizes{*free / 2, source ? (*source)->state_bytes() : 0};
      });
      in_strand([this, sizes] { sizes_ = sizes ? *sizes : Sizes(); });
    });
  }
  apply_.save(snapshot);
}

void Group::on_saved(SnapshotMeta snapshot, Result<void> outcome) {
  if (tracer_ != nullptr) tracer_->on_saved(snapshot, outcome);
  in_strand([this, snapshot = std::move(snapshot), outcome = std::move(outcome)] {
    if (!outcome) log_.write_failed_save(snapshot, outcome.error(), replica_->driver().retention());
    driver().retention().schedule().set_sizes(sizes_.room_bytes,
                                              sizes_.state_bytes.value_or(apply_.saved_bytes()));
    driver().snapshot_saved(snapshot, outcome);
  });
}

void Group::rebuild_state(const SnapshotMeta& snapshot, EntryId last) {
  const auto catch_up = [this, snapshot, last](Result<void> outcome) {
    const auto apply = [this](driver::ApplyBatch& batch) {
      state_machine_.apply(batch.commands, batch.last, batch.results);
      if (tracer_ != nullptr) tracer_->on_replayed(batch);
    };
    if (outcome) outcome = driver::replay(engine_->log(), id_, snapshot, last.index, apply);
    if (tracer_ != nullptr && outcome) tracer_->on_rebuilt(last.index);
    in_strand([this, snapshot, outcome] {
      driver().repairs().rebuilt(snapshot, outcome);
      watches_.on_applied();
    });
    return outcome;
  };
  apply_.restore(snapshot, catch_up);
}

// --- those who watch the group

void Group::observe(const Event& event) {
  if (tracer_ != nullptr) tracer_->on_event(event);
  const auto* vote = std::get_if<event::VoteCast>(&event);
  // A learner only asks for the commit index. (W12)
  if (is_witness_ && vote != nullptr && vote->pre_vote &&
      vote->reason == core::kCandidateIsBehind &&
      !driver().membership()->is_learner(vote->candidate))
    return log_.write_refused_candidate(vote->candidate);
  log_.write_event(event);
}

void Group::observe_health(const driver::HealthReport& report) {
  using Kind = driver::HealthReport::Kind;
  const bool is_general =
      report.kind == Kind::peer_unchecked || report.kind == Kind::lineage_missing;
  if (!is_general || engine_->is_first_warning(report.kind)) log_.write_health(report);
}

void Group::observe_stall(const driver::StallReport& report) {
  if (tracer_ != nullptr) tracer_->on_stall(report);
  log_.write_stall(report, engine_->options().heartbeat_interval);
}

void Group::status_changed() {
  if (tracer_ != nullptr) tracer_->on_status_changed();
  status_.set_has_news(true);
}

void Group::flushed() {
  if (tracer_ != nullptr) tracer_->on_flushed();
  review_apply_delay();
  status_.publish();
  timer_.review();
}

}  // namespace raftkit::runtime
