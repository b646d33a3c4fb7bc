// The log's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <variant>
#include <vector>

#include "raftkit/log_storage.hpp"
#include "raftkit/metrics_sink.hpp"

#include "base/reserve_log.hpp"
#include "base/worker.hpp"
#include "hub/hub.hpp"
#include "hub/log_maintenance.hpp"

namespace raftkit::runtime {

struct DiskWorkerOptions {
  std::chrono::microseconds spin = {};  ///< see base::Worker
  SharedLog* shared = nullptr;          ///< the log, if several groups write to it
  base::Scheduler* scheduler = nullptr;
};

/// All writes that have gathered share one fsync. A write that finds the disk full has changed
/// nothing, so the worker holds it, with all later ones, until a retry succeeds. Maintenance frees
/// disk space, so it passes them. So do the writes of the groups that may use the log's reserve.
///
/// After any other failure it is unknown what is durable. The worker then stops using the log, and
/// fails all later jobs with the same error. raftkit's own logs also refuse writes after a failed
/// fsync, for users of RawNode, but the worker enforces this for any log. Thread-safe.
class DiskWorker {
 public:
  /// Called on the worker's thread.
  struct Reports {
    std::function<void(hub::WriteReport&&)> written;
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
  void write_later(PersistBatch&& batch) { worker_.add_quietly(std::move(batch)); }
  void wake() { worker_.wake(); }
  /// Another attempt at what is held, if anything is.
  void try_held() {
    when_drained([this] { write_all(); });
  }
  /// As hub::HostPorts::use_reserve(). The log must be a base::ReserveLog.
  void use_reserve(std::set<GroupId> groups) {
    when_drained([this, groups = std::move(groups)] { reserve_users_ = groups; });
  }
  /// As hub::HostPorts::maintain().
  void maintain(hub::LogMaintenance maintenance);
  /// Called when everything asked for before is done or held.
  void when_drained(std::function<void()> done) { worker_.add(std::move(done)); }
  void stop() { worker_.stop(); }

 private:
  using Job = std::variant<PersistBatch, std::function<void()>>;

  void work(std::vector<Job>& jobs);
  void write_all();
  void write_into_reserve();
  [[nodiscard]] Result<std::vector<GroupId>> write_log(const std::vector<PersistBatch>& batches);
  void report(const std::vector<PersistBatch>& batches, Result<std::vector<GroupId>> skipped);

  LogStorage& log_;
  SharedLog* shared_;
  base::ReserveLog* reserve_;  // may be null
  MetricsSink& metrics_;
  Reports reports_;
  // The worker alone uses what follows.
  std::vector<PersistBatch> writes_;  // that have gathered, or are held
  bool is_full_ = false;
  std::set<GroupId> reserve_users_;
  std::uint64_t commands_in_reserve_ = 0;  // in bytes, since the disk became full
  Result<void> health_;
  base::Worker<Job> worker_;  // last: its thread uses the others
};

}  // namespace raftkit::runtime
