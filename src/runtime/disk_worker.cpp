#include "runtime/disk_worker.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <utility>

#include "raftkit/host_types.hpp"

#include "base/no_throw.hpp"

namespace raftkit::runtime {

DiskWorker::DiskWorker(LogStorage& log,
                       MetricsSink& metrics,
                       Reports reports,
                       DiskWorkerOptions options)
    : log_(log),
      shared_(options.shared),
      reserve_(dynamic_cast<base::ReserveLog*>(&log)),
      metrics_(metrics),
      reports_(std::move(reports)),
      worker_("raftkit-disk",
              [this](std::vector<Job>& jobs) { work(jobs); },
              options.spin,
              options.scheduler,
              {base::Scheduler::Task::Kind::log}) {}

void DiskWorker::work(std::vector<Job>& jobs) {
  bool has_paused = false;
  for (std::size_t next = 0; next < jobs.size();) {
    Job& job = jobs[next++];
    if (auto* batch = std::get_if<PersistBatch>(&job)) {
      writes_.push_back(std::move(*batch));
      if (next < jobs.size() || !std::exchange(has_paused, false)) continue;
      // Writes that have arrived during a compaction share the sync of those that waited for it.
      worker_.take_next(jobs);
      next = 0;
    } else {
      is_full_ ? write_into_reserve() : write_all();
      std::get<std::function<void()>>(job)();
      has_paused = true;
    }
  }
  is_full_ ? write_into_reserve() : write_all();
}

void DiskWorker::maintain(hub::LogMaintenance maintenance) {
  when_drained([this, maintenance = std::move(maintenance)] {
    for (const GroupId group : maintenance.release)
      std::erase_if(writes_, [group](const PersistBatch& held) { return held.group == group; });
    auto report = hub::carry_out(maintenance, log_, shared_, health_);
    for (const std::size_t count : {maintenance.erase.size(),
                                    report.compacted ? maintenance.compact.size() : 0,
                                    maintenance.move.size(),
                                    maintenance.begin.size()}) {
      if (count > 0) metrics_.add(CounterMetric::log_syncs, 1);
    }
    reports_.maintained(std::move(report));
  });
}

void DiskWorker::write_all() {
  constexpr std::size_t most_spare_writes = 256;
  // The reserve may have taken the very write that would show that the disk is still full.
  if (is_full_ && health_ && !reserve_users_.empty()) {
    if (auto room = reserve_->check_room(); !room) return reports_.is_full(std::move(room).error());
  }
  const bool was_full = std::exchange(is_full_, false);
  if (!writes_.empty()) {
    auto skipped = health_ ? write_log(writes_) : health_.error();
    if (!skipped && skipped.error() == Errc::out_of_space) {
      is_full_ = true;
      return reports_.is_full(std::move(skipped).error());
    }
    report(writes_, std::move(skipped));
    writes_.clear();
    if (writes_.capacity() > most_spare_writes) writes_.shrink_to_fit();
  }
  commands_in_reserve_ = 0;
  if (was_full) reports_.has_room();
}

/// A change of the members must follow the commands that were under way when the disk filled. But
/// a follower that is far behind must not take the room that the state machines need.
void DiskWorker::write_into_reserve() {
  constexpr std::uint64_t most_command_bytes = std::uint64_t{8} << 20;
  if (reserve_users_.empty() || !health_) return;
  std::map<GroupId, std::uint64_t> groups;
  for (const PersistBatch& batch : writes_) {
    if (!reserve_users_.contains(batch.group)) continue;
    groups[batch.group] += batch.group == kHostListGroup ? 0 : base::command_bytes({&batch, 1});
  }
  std::uint64_t used = commands_in_reserve_;
  std::vector<PersistBatch> chosen;
  std::erase_if(groups, [&used](const std::pair<const GroupId, std::uint64_t>& each) {
    const bool fits = used + each.second <= most_command_bytes;
    used += fits ? each.second : 0;
    return !fits;
  });
  const auto is_chosen = [&groups](const PersistBatch& each) {
    return groups.contains(each.group);
  };
  std::ranges::copy_if(writes_, std::back_inserter(chosen), is_chosen);
  if (chosen.empty()) return;
  auto skipped = write_log(chosen);
  if (!skipped && skipped.error() == Errc::out_of_space) return;
  commands_in_reserve_ = used;
  std::erase_if(writes_, is_chosen);
  report(chosen, std::move(skipped));
}

void DiskWorker::report(const std::vector<PersistBatch>& batches,
                        Result<std::vector<GroupId>> skipped) {
  if (!skipped) health_ = skipped.error();
  hub::WriteReport report{{}, health_, skipped ? *std::move(skipped) : std::vector<GroupId>()};
  report.batches.reserve(batches.size());
  for (const PersistBatch& batch : batches)
    report.batches.push_back({batch.group, batch.id, batch.needs_sync()});
  if (shared_ != nullptr && health_) report.log_bytes = shared_->used_bytes();
  reports_.written(std::move(report));
}

/// Returns the groups whose writes were skipped, as SharedLog::write_groups() does.
Result<std::vector<GroupId>> DiskWorker::write_log(const std::vector<PersistBatch>& batches) {
  const auto begin = std::chrono::steady_clock::now();
  auto outcome = base::no_throw(Errc::storage_failed, [&]() -> Result<std::vector<GroupId>> {
    if (is_full_) return reserve_->write_into_reserve(batches);
    if (shared_ != nullptr) return shared_->write_groups(batches);
    if (auto written = log_.write(batches); !written) return std::move(written).error();
    return std::vector<GroupId>();
  });
  if (!outcome && outcome.error() == Errc::out_of_space) return outcome;
  const auto time = std::chrono::steady_clock::now() - begin;
  reports_.took(time);
  const std::chrono::duration<double> took = time;
  if (std::ranges::any_of(batches, &PersistBatch::needs_sync)) {
    metrics_.add(CounterMetric::log_syncs, 1);
    metrics_.observe(HistogramMetric::log_write, took.count());
  }
  std::size_t bytes = 0;
  for (const PersistBatch& batch : batches) {
    for (const Entry& entry : batch.append)
      bytes += entry.payload.size();
  }
  metrics_.add(CounterMetric::log_bytes, bytes);
  return outcome;
}

}  // namespace raftkit::runtime
