// The disk worker of a simulated host: it does one job at a time, and each takes a while.
#include <string>
#include <utility>

#include "testing/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

/// hub::carry_out() turns exceptions into storage_failed, which a failing disk would excuse.
hub::UpkeepReport carry_out_checked(const hub::Upkeep& upkeep, SharedLog* log) {
  constexpr std::string_view thrown = "exception: ";
  hub::UpkeepReport report = hub::carry_out(upkeep, log);
  for (const Result<void>* part :
       {&report.erased, &report.compacted, &report.moved, &report.begun}) {
    const std::string message = *part ? std::string() : part->error().message();
    if (message.starts_with(thrown)) fail(message.substr(thrown.size()));
  }
  return report;
}

}  // namespace

void SimHost::slow_disk(SimTime most, SimTime until) {
  slow_disk_time_ = most;
  disk_slow_until_ = until;
}

SimTime SimHost::disk_time() {
  const bool is_slow = world_.clock.now() < disk_slow_until_;
  return between(world_.random, microseconds(200), is_slow ? slow_disk_time_ : milliseconds(3));
}

// --- jobs

void SimHost::write(PersistBatch batch) {
  life_->replicas.at(batch.group)->on_write(batch);
  life_->disk_jobs.emplace_back(driver::DiskQueue::Job(std::move(batch)));
}

void SimHost::compact(const SnapshotMeta& snapshot, Index keep_from) {
  reach(HostMoment::compaction);
  life_->disk_jobs.emplace_back(driver::DiskQueue::Job(driver::Compaction{snapshot, keep_from}));
  wake_disk();
}

void SimHost::try_held() {
  life_->disk_jobs.emplace_back(driver::DiskQueue::Job(driver::TryHeld{}));
  wake_disk();
}

void SimHost::keep_up(hub::Upkeep upkeep) {
  require(upkeep.move.empty() || !life_->was_full_at_survey,
          "moves: host ",
          id_,
          " moves entries although its disk is full");
  if (!upkeep.compact.empty()) reach(HostMoment::compaction);
  if (!upkeep.move.empty()) reach(HostMoment::move);
  if (!upkeep.begin.empty()) reach(HostMoment::begin);
  if (!upkeep.erase.empty()) reach(HostMoment::erase);
  life_->disk_jobs.emplace_back(std::move(upkeep));
  wake_disk();
}

void SimHost::wake_disk() {
  if (life_->is_disk_busy) return;
  auto& jobs = life_->disk_jobs;
  for (; !jobs.empty() && !std::holds_alternative<hub::Upkeep>(jobs.front()); jobs.pop_front())
    life_->disk_queue.add(std::get<driver::DiskQueue::Job>(std::move(jobs.front())));
  if (!life_->disk_queue.begin()) {
    if (jobs.empty()) return;
    life_->upkeep = std::get<hub::Upkeep>(std::move(jobs.front()));
    jobs.pop_front();
  }
  life_->is_disk_busy = true;
  life_->process.post(disk_time(), [this] { finish_on_disk(); });
}

void SimHost::finish_on_disk() {
  if (world_.clock.now() < disk_hung_until_)
    return life_->process.post(kHostTick, [this] { finish_on_disk(); });
  life_->upkeep ? finish_upkeep() : life_->disk_queue.carry_out(*this);
  life_->is_disk_busy = false;
  wake_disk();
  plan_turn();
}

void SimHost::finish_upkeep() {
  const hub::Upkeep upkeep = *std::exchange(life_->upkeep, std::nullopt);
  for (const GroupId group : upkeep.release)
    life_->disk_queue.drop_held(group);
  for (const GroupId group : upkeep.move)
    world_.mark("entries moved", id_, group);
  for (const LogCompaction& compaction : upkeep.compact)
    world_.mark("log compacted", id_, compaction.group);
  const hub::UpkeepReport report = carry_out_checked(upkeep, is_old() ? nullptr : &disk_);
  life_->was_full_at_survey = hub().status().log_full;
  hub().kept_up(report);
}

/// The process ends in the middle of the disk's job.
void SimHost::interrupt_disk() {
  constexpr std::uint32_t most_changes = 12;  // that a job makes, as a rule
  if (!life_->is_disk_busy || hub().failure()) return;
  disk_.fail_after(world_.random.below(most_changes));
  if (life_->upkeep) {
    world_.mark("crash during upkeep", id_);
    static_cast<void>(carry_out_checked(*life_->upkeep, is_old() ? nullptr : &disk_));
  } else if (!life_->disk_queue.writes().empty()) {
    world_.mark("crash during a write", id_);
    static_cast<void>(write_log(life_->disk_queue.writes()));
  }
}

// --- the disk queue's ports

Result<void> SimHost::write_log(std::span<const PersistBatch> batches) {
  if (is_old()) return disk_.write(batches);
  auto skipped = disk_.write_groups(batches);
  if (!skipped) return std::move(skipped).error();
  life_->skipped = *std::move(skipped);
  return {};
}

Result<void> SimHost::compact_log(const driver::Compaction& compaction) {
  return disk_.compact({GroupId{0}, compaction.snapshot, compaction.keep_from});
}

void SimHost::on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) {
  hub::WriteReport report{{}, outcome, std::exchange(life_->skipped, {}), disk_.used_bytes()};
  for (const PersistBatch& batch : batches)
    report.batches.push_back({batch.group, batch.id});
  world_.note("written", id_, std::nullopt, batches.size(), report.log_bytes);
  hub().written(report);
}

void SimHost::on_compacted(const driver::Compaction& compaction, const Result<void>& outcome) {
  hub().compacted(compaction.keep_from, outcome);
}

void SimHost::on_held(const Error& error) {
  hub().log_is_full(error);
}

void SimHost::on_has_room() {
  hub().log_has_room();
}

}  // namespace raftkit::testing
