// One group's state machine, as the apply threads run it.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "raftkit/metrics_sink.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"

#include "base/full_disk.hpp"
#include "driver/log/snapshot_steps.hpp"
#include "runtime/apply_pool.hpp"
#include "runtime/scans.hpp"

namespace raftkit::runtime {

/// Gives the state machine its jobs in order, and writes snapshot files beside it. Jobs may wait
/// for ApplyPool::wake(). Thread-safe.
class ApplyWorker final : private ApplyPool::Lane, private base::StateCaller {
 public:
  /// Called on the thread that did the work.
  class Reports : public base::Interface {
   public:
    virtual void on_applied(driver::ApplyBatch batch, Result<void> outcome) = 0;
    virtual void on_restored(SnapshotMeta snapshot, Result<void> outcome) = 0;
    virtual void on_saved(SnapshotMeta snapshot, Result<void> outcome) = 0;
    /// The state machine lacks disk space, or has it again if `room` is no error.
    virtual void on_room(Result<void> room) = 0;
    /// A source to be sent; the request says which state it is.
    virtual void on_captured(Envelope request, Result<std::unique_ptr<SnapshotSource>> source) = 0;
  };

  ApplyWorker(ApplyPool& pool,
              StateMachine& state_machine,
              StateMachineKind kind,
              SnapshotStore& snapshots,
              MetricsSink& metrics,
              Reports& reports,
              GroupId group = {});
  ApplyWorker(const ApplyWorker&) = delete;
  ApplyWorker(ApplyWorker&&) = delete;
  ApplyWorker& operator=(const ApplyWorker&) = delete;
  ApplyWorker& operator=(ApplyWorker&&) = delete;
  ~ApplyWorker() override { stop(); }

  void apply(driver::ApplyBatch batch) { pool_.add(*this, std::move(batch)); }
  /// These two are as in ApplyPool.
  void hold(driver::ApplyBatch batch) { pool_.hold(*this, std::move(batch)); }
  void hurry(driver::ApplyDelay delay) { pool_.hurry(*this, delay); }
  /// On the caller's thread, unless the worker has something to do first.
  void apply_here(driver::ApplyBatch batch);
  /// For a repair, `then` takes the outcome in place of the usual report, and returns the final
  /// one.
  void restore(SnapshotMeta snapshot, std::function<Result<void>(Result<void>)> then = {});
  void save(SnapshotMeta snapshot) {
    pool_.add(*this, [this, snapshot = std::move(snapshot)] { save_now(snapshot); });
  }
  /// For sending: what `request` names from the store or, on disk, the state as of `current`.
  void capture(Envelope request, SnapshotMeta current);
  /// Calls `read` when what was asked for before is done, with whether the state machine is in
  /// order.
  void look(std::function<void(const Result<void>&)> read) {
    pool_.add(*this, [this, read = std::move(read)] { read(state()); });
  }
  /// Does the same for a caller's read, which may also see a state that lacks disk space.
  /// `paused_at` is then its applied index.
  void read(std::function<void(const Result<void>&, std::optional<Index> paused_at)> read) {
    pool_.add(*this, [this, read = std::move(read)] {
      is_reading_ = true;
      read(state_, pause_ == nullptr ? std::nullopt : std::optional(applied_));
      is_reading_ = false;
    });
  }
  /// Repeats the jobs that have found no disk space. Call it once for each error of on_room().
  void resume();
  /// Sets the applied index, before the first job.
  void begin_at(Index applied) { applied_ = applied; }
  /// Returns the size of the last snapshot that a state machine in memory has saved.
  [[nodiscard]] std::uint64_t saved_bytes() const { return saved_bytes_; }
  /// Add to them only from look().
  [[nodiscard]] Scans& scans() { return scans_; }
  /// Takes one step of a scan on the thread that saves snapshots. Calls `again` if it needs
  /// another.
  void step_scan(std::size_t bytes, std::function<void()> again);
  /// Calls `done` when everything asked for before is done, snapshot files included, or has been
  /// dropped by stop().
  void when_drained(std::function<void()> done);
  /// Waits for what is running, and drops the rest. Nothing is reported afterwards.
  void stop();

  /// Returns whether the calling thread must not wait for `group` in `pool`, or without a value for
  /// any group there. Only a caller's read may wait, for a group that another thread can serve.
  [[nodiscard]] static bool forbids_waiting(const ApplyPool& pool, std::optional<GroupId> group);

 private:
  /// A state machine may complete its sync on any thread, also when the node is gone: then nobody
  /// hears of it. Thread-safe.
  class SavedReport {
   public:
    SavedReport(Reports& reports, MetricsSink& metrics) : reports_(&reports), metrics_(metrics) {}

    void operator()(SnapshotMeta snapshot, Result<void> outcome) {
      const std::lock_guard lock(mutex_);
      if (reports_ != nullptr) reports_->on_saved(std::move(snapshot), std::move(outcome));
    }
    /// Records how long a snapshot took that was begun at `begin` and is now saved.
    void measure(std::chrono::steady_clock::time_point begin) {
      const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
      const std::lock_guard lock(mutex_);
      if (reports_ != nullptr) metrics_.observe(HistogramMetric::snapshot_save, took.count());
    }
    void close() {
      const std::lock_guard lock(mutex_);
      reports_ = nullptr;
    }

   private:
    std::mutex mutex_;  // guards reports_; held while it posts to the strand
    Reports* reports_;
    MetricsSink& metrics_;  // may be gone once reports_ is null
  };

  /// The driver bounds the jobs, because it counts them as not applied.
  struct Pause {
    Error cause;
    std::vector<ApplyPool::Job> jobs = {};
  };

  /// Whether a call of the state machine waits for disk space.
  enum class Wait : int { none, waiting, forbidden };

  [[nodiscard]] Result<void> state() const { return pause_ == nullptr ? state_ : pause_->cause; }
  void pause(const Error& cause, ApplyPool::Job job);
  [[nodiscard]] bool wait_for_room(const Error& cause) override;
  void forbid_waits();
  [[nodiscard]] ApplyPool::Restore restore_job(SnapshotMeta snapshot,
                                               std::function<Result<void>(Result<void>)> then);
  void work(std::vector<ApplyPool::Job>& jobs) override;
  void apply_now(driver::ApplyBatch& batch);
  void save_now(const SnapshotMeta& snapshot);

  ApplyPool& pool_;
  StateMachine& state_machine_;
  StateMachineKind kind_;
  driver::SnapshotSteps steps_;
  MetricsSink& metrics_;
  Reports& reports_;
  std::shared_ptr<SavedReport> saved_;
  Scans scans_;
  std::atomic<std::uint64_t> saved_bytes_ = 0;
  std::atomic<Wait> wait_ = Wait::none;
  /// The first failure; used by the thread that runs the lane. A state machine that has missed a
  /// command must not apply the next one, and a snapshot of its state would be wrong.
  Result<void> state_;
  std::unique_ptr<Pause> pause_;  // used by the same thread, as are the next ones
  Index applied_;
  bool lacks_room_ = false;  // as last reported
  bool is_reading_ = false;
};

}  // namespace raftkit::runtime
