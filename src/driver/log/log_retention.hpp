// The snapshots of one member, and the part of its log that they replace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>

#include "raftkit/detail/call.hpp"
#include "raftkit/raw_node.hpp"

#include "base/unique_function.hpp"
#include "driver/driver_state.hpp"
#include "driver/log/snapshot_files.hpp"
#include "driver/ports.hpp"
#include "driver/snapshotter.hpp"

namespace raftkit::driver {

class Repairs;

/// Saves a snapshot when one is due, is requested or would free a full disk. It then compacts the
/// log, and removes the files that are no longer needed. Owner: driver.
class LogRetention {
 public:
  using Handler = base::UniqueFunction<void(error_code, Index)>;

  LogRetention(const DriverState& state,
               const Recovered& recovered,
               RawNode& node,
               const Repairs& repairs,
               Ports& ports);

  /// Answered with the index of a snapshot that includes Driver::state_to_capture(), once the log
  /// on disk starts from it. Errors: those of state_to_capture() and of saving · overloaded.
  void request_snapshot(Handler handler, detail::CallPtr call = {});
  /// As Node::shrink_log().
  void shrink_log();
  /// Drops the entries before `keep_from`, even retained ones, and takes a snapshot first if it
  /// must. With 0 it drops all that it can.
  void drop_before(Index keep_from = {});
  void save();
  void maybe_save();

  /// Makes `snapshot` the one that followers get if they are too far behind.
  void offer(const SnapshotMeta& snapshot);
  void on_saved(const SnapshotMeta& snapshot, const Result<void>& outcome);
  void on_compacted(Index keep_from);
  void on_log_full();
  void tick();
  void flush();
  void fail_all(Errc reason);

  [[nodiscard]] Snapshotter& schedule() { return schedule_; }
  [[nodiscard]] const Snapshotter& schedule() const { return schedule_; }
  [[nodiscard]] SnapshotFiles& files() { return files_; }
  [[nodiscard]] const SnapshotFiles& files() const { return files_; }
  [[nodiscard]] const SnapshotMeta& offered() const { return offered_; }
  /// Returns whether a follower cannot catch up until a snapshot has been saved.
  [[nodiscard]] bool is_snapshot_awaited() const { return schedule_.is_awaited(); }
  /// Drops an entry that the follower cannot receive, so that it gets a snapshot instead.
  void bypass(NodeId follower, Index entry) {
    schedule_.forget(follower);
    drop_before(entry + 1);
  }
  /// Returns whether the next compaction concerns entries that a voter or the receiver of a
  /// snapshot lacks. The schedule then needs Snapshotter::set_sizes().
  [[nodiscard]] bool needs_sizes() const;
  [[nodiscard]] bool is_busy() const { return files_.is_busy(); }
  [[nodiscard]] bool has_callers() const { return !waiters_.empty(); }

 private:
  /// A caller that waits for a snapshot at `goal` or later.
  struct Waiter {
    Index goal;
    Handler handler;
    detail::CallPtr call;
  };
  /// The bounds of the first entry that a voter lacks.
  struct Need {
    Index earliest;
    Index latest;
  };

  [[nodiscard]] bool may_spare(Index cut);
  [[nodiscard]] bool take_snapshot_for_room();
  void cut_log(const SnapshotMeta& newest);
  /// Returns the need of each data voter for which this leader may keep its log.
  [[nodiscard]] std::vector<Need> needs_of_voters() const;
  void follow_transfers(Index snapshot);
  /// Answers the callers that a snapshot at `up_to` satisfies, or would have satisfied.
  void answer(Index up_to, error_code code);

  const DriverState& state_;
  RawNode& node_;
  const Repairs& repairs_;
  Ports& ports_;
  Snapshotter schedule_;
  SnapshotFiles files_;
  SnapshotMeta offered_;
  std::list<Waiter> waiters_;       // in ascending order of their goals
  Index next_cut_;                  // the next compaction retains nothing before it
  Index spared_;                    // shrink_log() keeps the log from here on for a follower,
  std::uint64_t spared_until_ = 0;  // until this tick
  std::uint64_t next_snapshot_for_room_ = 0;  // in ticks
};

}  // namespace raftkit::driver
