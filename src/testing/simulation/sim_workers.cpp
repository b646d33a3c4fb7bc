// A simulated node's disk and state machine: what happens one after the other, and takes its time.
#include <algorithm>
#include <utility>

#include "testing/check.hpp"
#include "testing/simulation/sim_node.hpp"

namespace raftkit::testing {

// --- the log

void SimNode::write(PersistBatch batch) {
  write_later(std::move(batch));
  begin_on_disk();
}

void SimNode::write_later(PersistBatch batch) {
  const auto& driver = life_->driver;
  world_.checks.wrote(id(), batch, driver->soft_state(), driver->membership());
  world_.marks.wrote(id(), batch, *driver);
  if (batch.sync_hard_state) reach(SimMoment::vote);
  if (!batch.append.empty()) reach(SimMoment::append);
  if (batch.truncate_from) reach(SimMoment::truncation);
  if (batch.snapshot) reach(SimMoment::install);
  life_->disk_queue.add(std::move(batch));
}

void SimNode::compact(const SnapshotMeta& snapshot, Index keep_from) {
  reach(SimMoment::compaction);
  work_on_disk(driver::Compaction{snapshot, keep_from});
}

void SimNode::try_held() {
  work_on_disk(driver::TryHeld{});
}

void SimNode::work_on_disk(driver::DiskQueue::Job job) {
  life_->disk_queue.add(std::move(job));
  begin_on_disk();
}

void SimNode::begin_on_disk() {
  if (life_->is_disk_busy || !life_->disk_queue.begin()) return;
  life_->is_disk_busy = true;
  life_->process.post(between(world_.random, disk_.least, disk_.most),
                      [this] { finish_on_disk(); });
}

void SimNode::finish_on_disk() {
  if (disk_.is_hung) {
    life_->process.post(milliseconds(50), [this] { finish_on_disk(); });
    return;
  }
  life_->disk_queue.carry_out(*this);
  for (const PersistBatch& batch : log_.take_durable())
    world_.checks.became_durable(id(), batch);
  life_->is_disk_busy = false;
  begin_on_disk();
  plan_flush();
}

Result<void> SimNode::write_log(std::span<const PersistBatch> batches) {
  auto outcome = log_.write(batches);
  require_unless_failing(outcome);
  return outcome;
}

void SimNode::on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) {
  for (const PersistBatch& batch : log_.take_durable())
    world_.checks.became_durable(id(), batch);
  if (!outcome)
    life_->failed_writes.insert(life_->failed_writes.end(), batches.begin(), batches.end());
  world_.marks.finished(batches, life_->driver->term());
  world_.trace.note("written", id(), batches.size());
  for (const PersistBatch& batch : batches)
    life_->driver->persisted(batch.id, outcome);
}

void SimNode::on_held(const Error& error) {
  world_.marks.hit_if(life_->driver->is_log_full(), "disk: full, and still when it is tried again");
  world_.trace.note("full", id(), life_->disk_queue.writes().size());
  life_->driver->log_is_full(error);
}

void SimNode::on_has_room() {
  world_.marks.hit_if(!log_.is_failing(), "disk: full, and has room again");
  life_->driver->log_has_room();
}

Result<void> SimNode::compact_log(const driver::Compaction& compaction) {
  constexpr std::uint32_t kMostChanges = 10;  // that a compaction makes, most often
  const auto trap = life_->traps.find(SimMoment::compacting);
  const bool is_cut = trap != life_->traps.end() && *trap->second.is_set &&
                      log_.fail_after(world_.random.below(kMostChanges));
  auto outcome = log_.compact({}, compaction.snapshot, compaction.keep_from);
  if (is_cut) {
    // Whatever comes first: this one's disk is broken already.
    *trap->second.is_set = false;
    life_->process.door().post(SimTime(0), std::move(trap->second.action));
    life_->traps.erase(trap);
  }
  world_.marks.hit_if(is_cut && !outcome, "compaction: crash between its steps");
  require_unless_failing(outcome);
  return outcome;
}

void SimNode::on_compacted(const driver::Compaction& compaction, const Result<void>& outcome) {
  if (outcome) world_.checks.compacted(id(), compaction.snapshot, compaction.keep_from);
  world_.marks.hit_if(outcome.has_value(), "compaction: log compacted");
  life_->driver->compacted(compaction.keep_from, outcome);
}

void SimNode::require_unless_failing(const Result<void>& outcome) const {
  require(outcome || log_.is_excused(outcome.error()),
          "storage: node ",
          id(),
          " makes a request that its log refuses: ",
          outcome ? std::string() : outcome.error().message());
}

void SimNode::fetch(const FetchRequest& request) {
  life_->process.post(between(world_.random, disk_.least, disk_.most), [this, request] {
    auto entries = log_.read({{}, request.first, request.last, request.max_bytes});
    world_.marks.hit_if(static_cast<bool>(entries), "append read from the disk");
    world_.marks.hit_if(!entries, "compaction: entries gone that a follower wanted");
    world_.trace.note("fetched", id(), request.first.value, entries ? entries->size() : 0);
    life_->driver->fetched(request.id, std::move(entries));
    plan_flush();
  });
}

// --- the state machine

void SimNode::apply(driver::ApplyBatch batch) {
  work_on_state(std::move(batch));
}

void SimNode::restore(const SnapshotMeta& snapshot) {
  work_on_state(driver::ApplyQueue::Restore{snapshot});
}

void SimNode::save_snapshot(const SnapshotMeta& snapshot) {
  work_on_state(driver::ApplyQueue::Save{snapshot});
}

void SimNode::send_snapshot(Envelope request, const SnapshotMeta& current) {
  work_on_state(driver::ApplyQueue::Capture{std::move(request), current});
}

void SimNode::work_on_state(driver::ApplyQueue::Job job) {
  life_->apply_queue.add(std::move(job));
  begin_on_state();
}

void SimNode::begin_on_state() {
  if (life_->is_applying || !life_->apply_queue.state()) return;
  auto job = life_->apply_queue.next();
  if (!job) return;
  life_->is_applying = true;
  SimTime most = options_.apply_delay;
  if (std::holds_alternative<driver::ApplyQueue::Restore>(*job)) {
    life_->is_restoring = true;
    reach(SimMoment::restore);
    most = std::max({most, disk_.most, options_.restore_delay});
  }
  life_->process.post(between(world_.random, microseconds(10), most),
                      [this, job = *std::move(job)]() mutable { finish_on_state(std::move(job)); });
}

void SimNode::finish_on_state(driver::ApplyQueue::Job job) {
  if (disk_.is_state_hung) {
    life_->process.post(milliseconds(50), [this, job = std::move(job)]() mutable {
      finish_on_state(std::move(job));
    });
    return;
  }
  life_->is_applying = false;
  life_->is_restoring = false;
  std::visit([this](auto& its) { finish(std::move(its)); }, job);
  begin_on_state();
  plan_flush();
}

void SimNode::finish(driver::ApplyBatch batch) {
  batch.results.resize(batch.commands.size());
  life_->machine->apply(batch.commands, batch.last, batch.results);
  world_.checks.applied(id(), batch);
  world_.trace.note("applied", id(), batch.last.index.value, batch.last.term.value);
  life_->driver->applied(std::move(batch), {});
}

driver::SnapshotSteps SimNode::snapshot_steps() {
  return {*life_->machine, life_->machine->kind(), log_.snapshots()};
}

void SimNode::finish(driver::ApplyQueue::Restore job) {
  world_.marks.hit_if(life_->apply_queue.has_restore(),
                      "snapshot: followed by a newer one before it was restored");
  const auto outcome = snapshot_steps().restore(job.snapshot);
  life_->apply_queue.ended(outcome);
  if (outcome) {
    state_is_durable();
    world_.checks.restored(id(), job.snapshot);
    check_state(job.snapshot.last.index);
  }
  world_.trace.note("restored", id(), job.snapshot.last.index.value);
  life_->driver->restored(job.snapshot, outcome);
}

void SimNode::check_state(Index index) const {
  const auto* lists = lists_of(*life_->machine);
  if (lists != nullptr) world_.checks.holds(id(), index, lists->state().lists);
}

void SimNode::finish(driver::ApplyQueue::Save job) {
  if (life_->machine->kind() == StateMachineKind::on_disk) {
    snapshot_steps().sync(
        job.snapshot,
        [this, door = life_->process.door(), snapshot = job.snapshot](const Result<void>& outcome) {
          if (outcome && door.is_alive()) state_is_durable();
          door.post(SimTime(0), [this, snapshot, outcome] {
            life_->driver->snapshot_saved(snapshot, outcome);
            plan_flush();
          });
        });
    return;
  }
  auto source = snapshot_steps().capture(job.snapshot);
  if (!source) {
    life_->driver->snapshot_saved(job.snapshot, source.error());
    return;
  }
  const std::shared_ptr<SnapshotSource> held = *std::move(source);
  life_->being_saved.push_back(held);
  reach(SimMoment::save);
  // The state is held; writing it down must not keep the next commands waiting.
  life_->process.post(between(world_.random, disk_.least, 4 * disk_.most),
                      [this, snapshot = job.snapshot, weak = std::weak_ptr(held)] {
                        const auto kept = weak.lock();
                        const auto outcome = snapshot_steps().write(*kept, snapshot);
                        std::erase(life_->being_saved, kept);
                        require(outcome || log_.is_failing() || log_.is_full(),
                                "storage: a snapshot cannot be saved: ",
                                outcome ? std::string() : outcome.error().message());
                        world_.trace.note("snapshot", id(), snapshot.last.index.value);
                        life_->driver->snapshot_saved(snapshot, outcome);
                        plan_flush();
                      });
}

void SimNode::finish(driver::ApplyQueue::Capture job) {
  auto& wanted = std::get<SnapshotRequest>(job.request.message).snapshot;
  const NodeId peer = job.request.to;
  auto source = snapshot_steps().open(job.request.to, wanted, job.current);
  if (!source) {
    life_->driver->snapshot_sent(peer, source.error());
    return;
  }
  world_.trace.note("send snapshot", id(), peer.value, wanted.last.index.value);
  reach(SimMoment::transfer);
  life_->transport->send_snapshot(
      std::move(job.request), *std::move(source), [this, peer](const Result<void>& outcome) {
        world_.marks.hit_if(!outcome, "snapshot: transfer failed");
        world_.marks.hit_if(outcome && driver().soft_state().role != Role::leader,
                            "snapshot: transfer finished after leadership was lost");
        life_->driver->snapshot_sent(peer, outcome);
        plan_flush();
      });
}

void SimNode::drop_snapshot(EntryId last) {
  life_->process.post(milliseconds(1),
                      [this, last] { static_cast<void>(log_.snapshots().remove(last)); });
}

}  // namespace raftkit::testing
