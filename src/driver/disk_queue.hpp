// What happens next on the log's disk, and what waits there for room.
#pragma once

#include <deque>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "raftkit/ready.hpp"
#include "raftkit/result.hpp"

namespace raftkit::driver {

/// What LogStorage::compact is to do.
struct Compaction {
  SnapshotMeta snapshot;
  Index keep_from;
};

/// Another attempt at what is held for want of room, if anything is.
struct TryHeld {};

/// What a DiskQueue works on and reports to. After an exception the queue must not be used again.
class DiskPorts {
 public:
  DiskPorts() = default;
  DiskPorts(const DiskPorts&) = delete;
  DiskPorts& operator=(const DiskPorts&) = delete;
  DiskPorts(DiskPorts&&) = delete;
  DiskPorts& operator=(DiskPorts&&) = delete;
  virtual ~DiskPorts() = default;

  /// LogStorage::write
  virtual Result<void> write_log(std::span<const PersistBatch> batches) = 0;
  /// LogStorage::compact
  virtual Result<void> compact_log(const Compaction& compaction) = 0;

  virtual void on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) = 0;
  virtual void on_compacted(const Compaction& compaction, const Result<void>& outcome) = 0;
  /// There was no room, so the rest of the work is held: after every attempt.
  virtual void on_held(const Error& error) = 0;
  /// Nothing is held any more.
  virtual void on_has_room() = 0;
};

/// Puts the work on one log in order. Does no I/O and waits for nothing: a thread, or a simulated
/// clock, calls begin(), and carry_out() when the disk gets to it.
///
/// All writes that have gathered are one group, with one sync. What finds no room has changed
/// nothing: it is held and tried again, and compactions, which make room, pass the writes. After
/// any other failure the log is not touched any more: what is durable is not known, so everything
/// that follows fails as that did. raftkit's own logs refuse after a failed fsync, too, for
/// RawNode's embedders; this holds for any log.
///
/// Owner: the disk's worker.
class DiskQueue {
 public:
  using Job = std::variant<PersistBatch, Compaction, TryHeld>;

  void add(Job job) { jobs_.push_back(std::move(job)); }

  /// Takes up what comes next. False: until there is another job, the disk has nothing to do.
  [[nodiscard]] bool begin();
  /// Does what was taken up. Jobs that are added meanwhile wait for the next begin().
  void carry_out(DiskPorts& ports);

  /// What was taken up is held for want of room.
  [[nodiscard]] bool is_full() const { return is_full_; }
  /// Taken up, and neither written nor failed.
  [[nodiscard]] const std::vector<PersistBatch>& writes() const { return writes_; }
  /// Not taken up yet.
  [[nodiscard]] const std::deque<Job>& jobs() const { return jobs_; }

 private:
  void hold(DiskPorts& ports, const Error& error);
  /// The result of `call`, or the first failure there was.
  template <class Call>
  Result<void> unless_failed(Call&& call);

  std::deque<Job> jobs_;
  std::deque<Compaction> compactions_;
  std::vector<PersistBatch> writes_;
  bool is_full_ = false;
  Result<void> outcome_;  // so far
};

}  // namespace raftkit::driver
