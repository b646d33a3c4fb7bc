// The work on the log other than the groups' writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raftkit/log_storage.hpp"
#include "raftkit/result.hpp"
#include "raftkit/shared_log.hpp"

namespace raftkit::hub {

/// One job for the disk. A hub has at most one under way and collects the next meanwhile, so that
/// many groups share each sync. The parts are carried out in this order.
struct LogMaintenance {
  std::vector<GroupId> release;  ///< groups that have stopped, and whose held writes are dropped
  std::vector<ReplicaId> erase;
  std::vector<LogCompaction> compact;
  std::vector<GroupId> move;
  std::vector<NewReplica> begin;
  bool survey = false;  ///< asks for SharedLog::oldest()

  [[nodiscard]] bool is_empty() const {
    return release.empty() && erase.empty() && compact.empty() && move.empty() && begin.empty() &&
           !survey;
  }
};

/// The outcome of each part of a LogMaintenance.
struct MaintenanceReport {
  Result<void> erased;
  Result<void> compacted;
  std::ptrdiff_t compacted_before_error = 0;  ///< Only a single Node's log compacts one by one.
  std::vector<GroupId> not_compacted;         ///< groups whose compaction was invalid
  Result<void> moved;
  Result<void> begun;
  std::optional<std::vector<LogHolder>> oldest;
  std::uint64_t log_bytes = 0;
};

/// Does the work, on the disk's thread. `shared` is null for a single Node, which only compacts.
/// After a failure it is unknown what is durable, so the log is left alone once `health` is an
/// error.
[[nodiscard]] MaintenanceReport carry_out(const LogMaintenance& maintenance,
                                          LogStorage& log,
                                          SharedLog* shared,
                                          Result<void>& health);

}  // namespace raftkit::hub
