// The job queue of the state machine.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <utility>
#include <variant>

#include "raftkit/message.hpp"
#include "raftkit/result.hpp"

#include "driver/ports.hpp"

namespace raftkit::driver {

/// Orders the state machine's jobs. It runs nothing and never blocks. A thread, or the simulator,
/// asks for the next job when the previous one is done.
///
/// Owner: the state machine's worker.
class ApplyQueue {
 public:
  /// A job that replaces the state with the stored snapshot.
  struct Restore {
    SnapshotMeta snapshot;
    /// For a repair: takes the outcome in place of the usual report, and returns the final one.
    std::function<Result<void>(Result<void>)> then = {};
  };
  /// A job that makes the current state durable as `snapshot`.
  struct Save {
    SnapshotMeta snapshot;
  };
  /// A job that sends a snapshot: the stored one that `request` names or, for an on-disk state
  /// machine, the state as of `current`.
  struct Capture {
    Envelope request;
    SnapshotMeta current;
  };
  using Job = std::variant<ApplyBatch, Restore, Save, Capture>;

  void add(Job job) { jobs_.push_back(std::move(job)); }
  /// Returns the next job. Consecutive batches are merged into one.
  [[nodiscard]] std::optional<Job> next();

  /// Records the outcome of an ApplyBatch or a Restore.
  void ended(Result<void> outcome);
  /// Returns the first failure, if any. After a failure the state machine must not be used. It has
  /// missed a command, so it must not apply the next one, and a snapshot of its state would be
  /// wrong.
  [[nodiscard]] const Result<void>& state() const { return state_; }

  /// A restore replaces a damaged state, but does not make up for other failures.
  void forget_damage() {
    if (!state_ && is_damage(state_.error())) state_ = {};
  }
  /// Whether a snapshot waits to be restored.
  [[nodiscard]] bool has_restore() const;

 private:
  std::list<Job> jobs_;
  Result<void> state_;
};

}  // namespace raftkit::driver
