// The jobs that the groups give to the log's disk, and the state of that disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raftkit/result.hpp"

#include "base/unique_function.hpp"
#include "hub/log_maintenance.hpp"
#include "hub/options.hpp"
#include "hub/ports.hpp"

namespace raftkit::hub {

using LogHandler = base::UniqueFunction<void(const Result<void>&)>;

/// Wakes the disk once per turn for the writes of all groups, and batches all other jobs into one
/// LogMaintenance at a time.
///
/// Owner: hub.
class LogJobs {
 public:
  LogJobs(const HubOptions& options, HostPorts& ports) : options_(options), ports_(ports) {}

  /// A write `in_bulk` waits for the next tick, unless many others come first.
  enum class Urgency : std::uint8_t { this_turn, in_bulk, next_tick };
  void write(PersistBatch&& batch, Urgency urgency);
  void compact(LogCompaction compaction) { compactions_.push_back(std::move(compaction)); }
  void begin(NewReplica replica, LogHandler done);
  void erase(const ReplicaId& replica, LogHandler done);
  /// Calls `done` when the disk has finished or dropped every job of a group that has stopped.
  void release(GroupId group, LogHandler done);
  void move(const std::vector<GroupId>& groups);
  void survey() { next_.maintenance.survey = true; }

  /// Ends a turn.
  void submit();
  void tick();

  /// So many writes were reported or dropped.
  void on_written(std::size_t writes);
  /// Calls the handlers of the LogMaintenance, and returns the compactions that have ended.
  [[nodiscard]] std::vector<LogCompaction> on_maintained(const MaintenanceReport& report);
  void set_full(std::optional<Error> why);

  /// Returns the bytes that the groups have given to the log since the last call.
  [[nodiscard]] std::uint64_t take_written_bytes();
  /// Returns why the disk is full, if it is.
  [[nodiscard]] const std::optional<Error>& full() const { return full_; }
  /// No write has completed for five election timeouts, although some are waiting.
  [[nodiscard]] bool is_hung() const;
  [[nodiscard]] bool cannot_write() const { return full_ || is_hung(); }
  /// Returns whether the disk hangs, or has been full for an election timeout. By then the other
  /// hosts have reported whether their disks are full, too.
  [[nodiscard]] bool is_unfit_to_lead() const;

 private:
  struct Batch {
    LogMaintenance maintenance;
    std::vector<LogHandler> released;
    std::vector<LogHandler> erased;
    std::vector<LogHandler> begun;
  };

  void retry();

  const HubOptions& options_;
  HostPorts& ports_;
  std::uint64_t now_ = 0;  // in ticks
  bool is_wake_due_ = false;
  std::size_t bulk_writes_ = 0;   // since the disk was woken
  bool are_begins_held_ = false;  // this tick has had a large batch of them
  std::size_t pending_writes_ = 0;
  std::uint64_t waited_ticks_ = 0;  // since the last write completed
  std::uint64_t full_ticks_ = 0;
  std::uint64_t written_bytes_ = 0;
  std::optional<Error> full_;
  bool is_retrying_ = false;  // the held writes

  Batch next_;
  std::optional<Batch> running_;
  std::vector<LogCompaction> compactions_;  // that are not submitted yet
  bool are_compactions_held_ = false;       // until the next attempt
  bool lacks_room_to_compact_ = false;      // The last attempt has found no disk space.
};

}  // namespace raftkit::hub
