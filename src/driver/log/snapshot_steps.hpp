// The steps that save a state machine to a snapshot and restore it from one.
#pragma once

#include <functional>
#include <memory>

#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"

namespace raftkit::driver {

/// Moves data between a state machine and a snapshot store. The caller decides when each step runs,
/// and on which thread. A failure or exception of the state machine becomes state_machine_failed,
/// which stops the node. Errc::damaged and file errors keep their code, and so does out_of_space
/// of a state machine that survives it.
///
/// Every step except capture() may block on the disk. Immutable, and as thread-safe as the objects
/// that it calls.
class SnapshotSteps {
 public:
  SnapshotSteps(StateMachine& state_machine, StateMachineKind kind, SnapshotStore& snapshots)
      : state_machine_(state_machine), kind_(kind), snapshots_(snapshots) {}

  /// Replaces the state by the stored snapshot.
  [[nodiscard]] Result<void> restore(const SnapshotMeta& snapshot) const;

  /// Captures the current state, as the first step of saving an in-memory state machine. May also
  /// fail with not_supported.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& snapshot) const;
  /// Writes the captured state to the store. Later commands may be applied meanwhile.
  [[nodiscard]] Result<void> write(SnapshotSource& held,
                                   const SnapshotMeta& snapshot,
                                   std::uint64_t* bytes = nullptr) const;

  /// Does both steps for the empty state, unless the state machine could not restore it.
  [[nodiscard]] Result<void> save_empty(const SnapshotMeta& snapshot) const;

  /// Makes an on-disk state machine durable. `done` is called on any thread. May also fail with
  /// not_supported.
  void sync(const SnapshotMeta& snapshot, const std::function<void(Result<void>)>& done) const;

  /// Opens the snapshot to send to a follower: the stored snapshot `wanted` or, for an on-disk
  /// state machine, the state as of `current`. On return, `wanted` describes the opened snapshot.
  /// For a `follower` that is a witness, it is `current` without content.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> open(NodeId follower,
                                                             SnapshotMeta& wanted,
                                                             const SnapshotMeta& current) const;

 private:
  StateMachine& state_machine_;
  StateMachineKind kind_;
  SnapshotStore& snapshots_;
};

}  // namespace raftkit::driver
