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
  using LogJob = driver::DiskQueue::Job;
  for (auto next = jobs.begin();;) {
    // A function runs after the jobs before it, and before those after it.
    for (; next != jobs.end() && std::holds_alternative<LogJob>(*next); ++next)
      queue_.add(std::get<LogJob>(std::move(*next)));
    if (!queue_.begin()) {
      if (next == jobs.end()) return;
      const auto& function = std::get<std::function<void()>>(*next++);
      function();
      continue;
    }
    queue_.carry_out(*this);
    // A compaction splits the work into several syncs. Writes that have arrived meanwhile share the
    // next one, so they do not wait for all of them.
    if (next == jobs.end() && !queue_.jobs().empty()) {
      worker_.take_next(jobs);
      next = jobs.begin();
    }
  }
}

void DiskWorker::maintain(hub::LogMaintenance maintenance) {
  when_drained([this, maintenance = std::move(maintenance)] {
    for (const GroupId group : maintenance.release)
      queue_.drop_held(group);
    auto report = hub::carry_out(maintenance, shared_);
    for (const std::size_t count : {maintenance.erase.size(),
                                    maintenance.compact.size(),
                                    maintenance.move.size(),
                                    maintenance.begin.size()}) {
      if (count > 0) metrics_.add(CounterMetric::log_syncs, 1);
    }
    reports_.maintained(std::move(report));
  });
}

Result<void> DiskWorker::write_shared(std::span<const PersistBatch> batches) {
  auto skipped = shared_->write_groups(batches);
  if (!skipped) return std::move(skipped).error();
  skipped_ = *std::move(skipped);
  return {};
}

Result<void> DiskWorker::write_log(std::span<const PersistBatch> batches) {
  const auto begin = std::chrono::steady_clock::now();
  auto outcome = base::no_throw(Errc::storage_failed, [&] {
    return shared_ == nullptr ? log_.write(batches) : write_shared(batches);
  });
  if (!outcome && outcome.error() == Errc::out_of_space) return outcome;
  const auto time = std::chrono::steady_clock::now() - begin;
  reports_.took(time);
  const std::chrono::duration<double> took = time;
  const auto syncs = [](const PersistBatch& batch) { return batch.needs_sync(); };
  if (std::any_of(batches.begin(), batches.end(), syncs)) {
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

Result<void> DiskWorker::compact_log(const driver::Compaction& compaction) {
  return base::no_throw(Errc::storage_failed, [&] {
    return log_.compact({}, compaction.snapshot, compaction.keep_from);
  });
}

void DiskWorker::on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) {
  hub::WriteReport report{{}, outcome, std::exchange(skipped_, {})};
  report.batches.reserve(batches.size());
  for (const PersistBatch& batch : batches)
    report.batches.push_back({batch.group, batch.id});
  if (shared_ != nullptr && outcome) report.log_bytes = shared_->used_bytes();
  reports_.written(std::move(report));
}

}  // namespace raftkit::runtime
