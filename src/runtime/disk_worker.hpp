// The log's thread.
#pragma once

#include <chrono>
#include <functional>
#include <variant>
#include <vector>

#include "raftkit/log_storage.hpp"
#include "raftkit/metrics_sink.hpp"

#include "base/worker.hpp"
#include "driver/disk_queue.hpp"
#include "hub/hub.hpp"
#include "hub/log_maintenance.hpp"

namespace raftkit::runtime {

struct DiskWorkerOptions {
  std::chrono::microseconds spin = {};  ///< see base::Worker
  SharedLog* shared = nullptr;          ///< the log, if several groups write to it
  base::Scheduler* scheduler = nullptr;
};

/// Carries out a driver::DiskQueue, which says what happens to writes that gather, that find no
/// room, or that fail. Thread-safe.
class DiskWorker final : private driver::DiskPorts {
 public:
  /// Called on the worker's thread.
  struct Reports {
    std::function<void(hub::WriteReport)> written;
    std::function<void(Index keep_from, Result<void>)> compacted;
    std::function<void(Error)> is_full;  ///< something is held: after every attempt
    std::function<void()> has_room;      ///< nothing is any more
    /// How long writing a group took.
    std::function<void(std::chrono::nanoseconds)> took = [](std::chrono::nanoseconds) {};
    std::function<void(hub::MaintenanceReport)> maintained = {};
  };

  DiskWorker(LogStorage& log,
             MetricsSink& metrics,
             Reports reports,
             DiskWorkerOptions options = {});

  /// Errors: overloaded: there is no thread to be had.
  [[nodiscard]] const Result<void>& started() const { return worker_.started(); }

  void write(PersistBatch batch) { worker_.add(std::move(batch)); }
  /// Waits for the next job, or for wake().
  void write_later(PersistBatch batch) { worker_.add_quietly(std::move(batch)); }
  void wake() { worker_.wake(); }
  void compact(SnapshotMeta snapshot, Index keep_from) {
    worker_.add(driver::Compaction{std::move(snapshot), keep_from});
  }
  /// Another attempt at what is held, if anything is.
  void try_held() { worker_.add(driver::TryHeld{}); }
  /// As hub::HostPorts::maintain().
  void maintain(hub::LogMaintenance maintenance);
  /// Called when everything asked for before is done or held.
  void when_drained(std::function<void()> done) { worker_.add(std::move(done)); }
  void stop() { worker_.stop(); }

 private:
  using Job = std::variant<driver::DiskQueue::Job, std::function<void()>>;

  // driver::DiskPorts
  Result<void> write_log(std::span<const PersistBatch> batches) override;
  Result<void> compact_log(const driver::Compaction& compaction) override;
  void on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) override;
  void on_compacted(const driver::Compaction& compaction, const Result<void>& outcome) override {
    reports_.compacted(compaction.keep_from, outcome);
  }
  void on_held(const Error& error) override { reports_.is_full(error); }
  void on_has_room() override { reports_.has_room(); }

  Result<void> write_shared(std::span<const PersistBatch> batches);
  void work(std::vector<Job>& jobs);

  LogStorage& log_;
  SharedLog* shared_;
  MetricsSink& metrics_;
  Reports reports_;
  driver::DiskQueue queue_;       // used by the worker alone
  std::vector<GroupId> skipped_;  // by the last write; as above
  base::Worker<Job> worker_;      // last: its thread uses the others
};

}  // namespace raftkit::runtime
