// The queue of log writes and compactions, including those that wait for disk space.
#pragma once

#include <deque>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "raftkit/ready.hpp"
#include "raftkit/result.hpp"

#include "base/interface.hpp"

namespace raftkit::driver {

/// The arguments of LogStorage::compact.
struct Compaction {
  SnapshotMeta snapshot;
  Index keep_from;
};

/// A job that retries the work that is held because the disk was full, if there is any.
struct TryHeld {};

/// The interface through which a DiskQueue writes to the log and reports results. After an
/// exception the queue must not be used again.
class DiskPorts : public base::Interface {
 public:
  /// LogStorage::write
  virtual Result<void> write_log(std::span<const PersistBatch> batches) = 0;
  /// LogStorage::compact
  virtual Result<void> compact_log(const Compaction& compaction) = 0;

  virtual void on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) = 0;
  virtual void on_compacted(const Compaction& compaction, const Result<void>& outcome) = 0;
  /// Called after every attempt that finds the disk full. The remaining work is held.
  virtual void on_held(const Error& error) = 0;
  /// Called when the disk has space again and no work is held.
  virtual void on_has_room() = 0;
};

/// Orders the work on one log. It does no I/O itself and never blocks. A thread, or the simulator,
/// calls begin(), and then carry_out() when the disk is ready.
///
/// All queued writes form one group with one fsync. An operation that finds the disk full has
/// changed nothing, so the queue holds it and retries it. Compactions free disk space, so they
/// overtake the writes. After any other failure it is unknown what is durable. The queue then stops
/// using the log and fails all later jobs with the same error. raftkit's own logs also refuse
/// writes after a failed fsync, for users of RawNode, but the queue enforces this for any log.
///
/// Owner: the disk's worker.
class DiskQueue {
 public:
  using Job = std::variant<PersistBatch, Compaction, TryHeld>;

  void add(Job job) { jobs_.push_back(std::move(job)); }

  /// Drops the writes of `group` that are held because the disk is full, as a crash would. Call it
  /// only when begin() has returned false.
  void drop_held(GroupId group) {
    std::erase_if(writes_, [group](const PersistBatch& batch) { return batch.group == group; });
  }

  /// Selects the next work. Returns false if there is nothing to do until another job is added.
  [[nodiscard]] bool begin();
  /// Runs the selected work. Jobs that are added meanwhile wait for the next begin().
  void carry_out(DiskPorts& ports);

  /// Returns whether the selected work is held because the disk is full.
  [[nodiscard]] bool is_full() const { return is_full_; }
  /// Returns the selected writes that have neither completed nor failed.
  [[nodiscard]] const std::vector<PersistBatch>& writes() const { return writes_; }
  /// Returns the jobs that begin() has not selected yet.
  [[nodiscard]] const std::deque<Job>& jobs() const { return jobs_; }

 private:
  void hold(DiskPorts& ports, const Error& error);
  /// Returns the earlier failure if there was one, and otherwise the result of `call`.
  template <class Call>
  Result<void> unless_failed(Call&& call);

  std::deque<Job> jobs_;
  std::deque<Compaction> compactions_;
  std::vector<PersistBatch> writes_;
  bool is_full_ = false;
  Result<void> outcome_;  // so far
};

}  // namespace raftkit::driver
