// Retention of the snapshot files in a node's store.
#pragma once

#include <list>
#include <optional>
#include <set>
#include <vector>

#include "raftkit/message.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// Tracks the node's own and received snapshots, and decides when each can be removed. A snapshot
/// is needed while the core may ask for it, while the state machine reads it, and while the log on
/// disk starts from it or is about to.
///
/// Owner: driver.
class SnapshotFiles {
 public:
  /// `in_log` is the snapshot that the log on disk starts from. If `restore` is set, the state
  /// machine must restore that snapshot first.
  SnapshotFiles(StateMachineKind kind,
                const SnapshotMeta& in_log,
                const std::optional<SnapshotMeta>& restore);

  // A leader's snapshot is received, installed in the log, and then read by the state machine.

  void received(EntryId file) { files_.insert(file); }
  /// Records that an installation has begun. From now on the log cannot start from an older
  /// snapshot.
  void installing(Index snapshot);
  void installed(EntryId file);
  void restored() { restoring_.pop_front(); }
  [[nodiscard]] bool is_restoring() const { return !restoring_.empty(); }

  /// Keeps this received snapshot, or none, for a repair.
  void keep_for_repair(EntryId file) { for_repair_ = file; }

  // This node's own snapshot is saved and then recorded in the log, which is compacted up to it.

  void saving(EntryId file) { saving_ = file; }
  void failed() { saving_.reset(); }
  /// Records a saved snapshot. Returns false if a leader's snapshot has superseded it.
  [[nodiscard]] bool saved(const SnapshotMeta& snapshot);
  [[nodiscard]] bool is_saving() const { return saving_.has_value(); }
  void compacting(EntryId file) { compacting_.push_back(file); }
  void compacted();

  /// Returns whether a snapshot is being saved, restored or recorded in the log.
  [[nodiscard]] bool is_busy() const {
    return is_saving() || is_restoring() || !compacting_.empty();
  }

  /// Returns the snapshot that the log on disk starts from.
  [[nodiscard]] EntryId in_log() const { return in_log_; }

  /// Returns the snapshots to remove now. `dispatched` is the last index that was passed to the
  /// state machine.
  [[nodiscard]] std::vector<EntryId> take_unneeded(Index dispatched);

 private:
  [[nodiscard]] bool is_needed(const EntryId& file, Index dispatched) const;

  StateMachineKind kind_;
  std::set<EntryId> files_;
  EntryId in_log_;   // the snapshot that the log on disk starts from
  Index installed_;  // the leader's newest snapshot, installed or being installed
  std::optional<SnapshotMeta> newest_;  // of this node's own
  std::optional<EntryId> saving_;       // by the state machine's worker
  EntryId for_repair_;
  std::list<EntryId> compacting_;  // on their way to become in_log_
  std::list<EntryId> restoring_;   // being read by the state machine's worker
};

}  // namespace raftkit::driver
