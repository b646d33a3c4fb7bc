#include "runtime/disk_worker.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::runtime {

DiskWorker::DiskWorker(LogStorage& log,
                       MetricsSink& metrics,
                       Reports reports,
                       std::chrono::microseconds spin)
    : log_(log),
      metrics_(metrics),
      reports_(std::move(reports)),
      worker_(
          "raftkit-disk", [this](std::vector<Job>& jobs) { work(jobs); }, spin) {}

void DiskWorker::work(std::vector<Job>& jobs) {
  for (Job& job : jobs) {
    if (auto* of_the_log = std::get_if<driver::DiskQueue::Job>(&job)) {
      queue_.add(std::move(*of_the_log));
    } else {
      carry_out();
      std::get<std::function<void()>>(job)();
    }
  }
  carry_out();
}

void DiskWorker::carry_out() {
  while (queue_.begin())
    queue_.carry_out(*this);
}

Result<void> DiskWorker::write_log(std::span<const PersistBatch> batches) {
  const auto begin = std::chrono::steady_clock::now();
  auto outcome = base::no_throw(Errc::storage_failed, [&] { return log_.write(batches); });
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
  std::vector<PersistId> ids;
  for (const PersistBatch& batch : batches)
    ids.push_back(batch.id);
  reports_.written(std::move(ids), outcome);
}

}  // namespace raftkit::runtime
