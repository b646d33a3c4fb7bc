#include "runtime/disk_worker.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::runtime {

DiskWorker::DiskWorker(LogStorage& log,
                       MetricsSink& metrics,
                       Reports reports,
                       DiskWorkerOptions options)
    : log_(log),
      shared_(options.shared),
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
      if (!is_full_) write_all();
      std::get<std::function<void()>>(job)();
      has_paused = true;
    }
  }
  if (!is_full_) write_all();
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
  if (!writes_.empty()) {
    auto skipped = health_ ? write_log() : health_.error();
    if (!skipped && skipped.error() == Errc::out_of_space) {
      is_full_ = true;
      return reports_.is_full(std::move(skipped).error());
    }
    if (!skipped) health_ = skipped.error();
    hub::WriteReport report{{}, health_, skipped ? *std::move(skipped) : std::vector<GroupId>()};
    report.batches.reserve(writes_.size());
    for (const PersistBatch& batch : writes_)
      report.batches.push_back({batch.group, batch.id, batch.needs_sync()});
    writes_.clear();
    if (writes_.capacity() > most_spare_writes) writes_.shrink_to_fit();
    if (shared_ != nullptr && health_) report.log_bytes = shared_->used_bytes();
    reports_.written(std::move(report));
  }
  if (std::exchange(is_full_, false)) reports_.has_room();
}

/// Returns the groups whose writes were skipped, as SharedLog::write_groups() does.
Result<std::vector<GroupId>> DiskWorker::write_log() {
  const auto begin = std::chrono::steady_clock::now();
  auto outcome = base::no_throw(Errc::storage_failed, [this]() -> Result<std::vector<GroupId>> {
    if (shared_ != nullptr) return shared_->write_groups(writes_);
    if (auto written = log_.write(writes_); !written) return std::move(written).error();
    return std::vector<GroupId>();
  });
  if (!outcome && outcome.error() == Errc::out_of_space) return outcome;
  const auto time = std::chrono::steady_clock::now() - begin;
  reports_.took(time);
  const std::chrono::duration<double> took = time;
  if (std::ranges::any_of(writes_, &PersistBatch::needs_sync)) {
    metrics_.add(CounterMetric::log_syncs, 1);
    metrics_.observe(HistogramMetric::log_write, took.count());
  }
  std::size_t bytes = 0;
  for (const PersistBatch& batch : writes_) {
    for (const Entry& entry : batch.append)
      bytes += entry.payload.size();
  }
  metrics_.add(CounterMetric::log_bytes, bytes);
  return outcome;
}

}  // namespace raftkit::runtime
