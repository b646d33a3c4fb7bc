// The state machine's thread.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <variant>
#include <vector>

#include "raftkit/metrics_sink.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"

#include "base/worker.hpp"
#include "driver/apply_queue.hpp"
#include "driver/snapshot_steps.hpp"

namespace raftkit::runtime {

/// Carries out a driver::ApplyQueue, which says what the state machine gets next, and writes
/// snapshot files beside it. Thread-safe.
class ApplyWorker {
 public:
  struct Reports {  // called on the thread that did the work
    std::function<void(driver::ApplyBatch, Result<void>)> applied;
    std::function<void(SnapshotMeta, Result<void>)> restored;
    std::function<void(SnapshotMeta, Result<void>)> saved;
    /// A source to be sent; the request says which state it is.
    std::function<void(Envelope, Result<std::unique_ptr<SnapshotSource>>)> captured;
  };

  /// `spin`: see base::Worker.
  ApplyWorker(StateMachine& state_machine,
              StateMachineKind kind,
              SnapshotStore& snapshots,
              MetricsSink& metrics,
              Reports reports,
              std::chrono::microseconds spin = {});

  /// Errors: overloaded: there is no thread to be had.
  [[nodiscard]] const Result<void>& started() const {
    return worker_.started() ? writer_.started() : worker_.started();
  }

  void apply(driver::ApplyBatch batch) { worker_.add(std::move(batch)); }
  /// On the caller's thread, unless the worker has something to do first. No other thread may add
  /// work for the state machine meanwhile.
  void apply_here(driver::ApplyBatch batch) {
    worker_.is_idle() ? run(batch) : apply(std::move(batch));
  }
  void restore(SnapshotMeta snapshot) {
    worker_.add(driver::ApplyQueue::Restore{std::move(snapshot)});
  }
  void save(SnapshotMeta snapshot) { worker_.add(driver::ApplyQueue::Save{std::move(snapshot)}); }
  /// For sending: what `request` names from the store or, on disk, the state as of `current`.
  void capture(Envelope request, SnapshotMeta current) {
    worker_.add(driver::ApplyQueue::Capture{std::move(request), std::move(current)});
  }
  /// Calls `read` when what was asked for before is done, with whether the state machine is in
  /// order.
  void look(std::function<void(const Result<void>&)> read) {
    worker_.add([this, read = std::move(read)] { read(queue_.state()); });
  }
  /// Called when everything asked for before is done, snapshot files included.
  void when_drained(std::function<void()> done);
  /// Nothing is reported afterwards.
  void stop();

 private:
  using Job = std::variant<driver::ApplyQueue::Job, std::function<void()>>;

  /// A state machine may complete its sync on any thread, also when the node is gone: then nobody
  /// hears of it. Thread-safe.
  class SavedReport {
   public:
    explicit SavedReport(std::function<void(SnapshotMeta, Result<void>)> report)
        : report_(std::move(report)) {}

    void operator()(SnapshotMeta snapshot, Result<void> outcome) {
      const std::lock_guard lock(mutex_);
      if (report_) report_(std::move(snapshot), std::move(outcome));
    }
    void close() {
      const std::lock_guard lock(mutex_);
      report_ = nullptr;
    }

   private:
    std::mutex mutex_;  // guards report_; held while it posts to the strand
    std::function<void(SnapshotMeta, Result<void>)> report_;
  };

  void work(std::vector<Job>& jobs);
  void carry_out();
  void run(driver::ApplyBatch& batch);
  void run(driver::ApplyQueue::Restore& job);
  void run(driver::ApplyQueue::Save& job);
  void run(driver::ApplyQueue::Capture& job);

  StateMachine& state_machine_;
  StateMachineKind kind_;
  driver::SnapshotSteps steps_;
  MetricsSink& metrics_;
  Reports reports_;
  std::shared_ptr<SavedReport> saved_;
  driver::ApplyQueue queue_;                     // used by the worker, or while that is idle
  base::FunctionWorker writer_{"raftkit-save"};  // writes snapshot files while apply goes on
  base::Worker<Job> worker_;                     // last: its thread uses the others
};

}  // namespace raftkit::runtime
