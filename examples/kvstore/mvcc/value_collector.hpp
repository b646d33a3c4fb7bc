// The garbage collector of the value files. It also converts a store to value files, and back.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/database.hpp"
#include "mvcc/values/victims.hpp"
#include "mvcc/view.hpp"
#include "mvcc/writer.hpp"

namespace kvstore::mvcc {

/// A collection reads the records of all versions to find the values that are in use. It then moves
/// each value that is in the wrong place: in a file that is mostly garbage, in LevelDB although it
/// is large, or in a file although the feature level forbids that.
///
/// A file is deleted only when such a scan has found no reference to it and the scanned state is
/// durable. No counter has to survive a crash, and a collection can be interrupted at any point.
///
/// Owner: the compactor's thread.
class ValueCollector {
 public:
  using Edit = std::function<raftkit::Result<void>(Writer&)>;
  /// Runs an edit with the store's write lock, commits it and returns the new view. Errors: those
  /// of the edit and of the commit · stopped: a snapshot has replaced the database.
  using Commit = std::function<raftkit::Result<std::shared_ptr<const View>>(const Edit&)>;
  struct Hooks {
    Commit commit;
    /// Is called before each step that moves values, for work that must not wait for all of them.
    std::function<void()> before_step;
  };

  /// A collection ends early, with `stopped`, when `is_stopping` becomes true.
  ValueCollector(Database& database, Hooks hooks, const std::atomic<bool>& is_stopping);

  /// Makes the next maybe_collect() collect, however little garbage there is. Threads: any.
  void request() { is_requested_ = true; }
  [[nodiscard]] bool is_requested() const { return is_requested_; }
  /// Collects if that was requested, is worth the work, or has failed the last time.
  /// Errors: io_error · out_of_space · corrupt_data · stopped. A value that cannot be read stays
  /// where it is; the others are moved.
  [[nodiscard]] raftkit::Result<void> maybe_collect();
  /// Collects all garbage. Errors: as maybe_collect().
  [[nodiscard]] raftkit::Result<void> collect_all();

 private:
  struct Survey {
    Usage usage;
    raftkit::Result<void> has_all_files;
    bool allows_files = false;
    bool has_large_inline_values = false;
  };
  /// The state of one pass over the records that moves values.
  struct Pass {
    std::set<std::uint32_t> victims;
    bool allows_files = false;
    std::string next;                  ///< The next record to look at; empty at the end.
    raftkit::Result<void> unreadable;  ///< The error of a value that could not be read.
  };

  [[nodiscard]] raftkit::Result<void> collect(std::uint64_t garbage_percent);
  /// Finds what is in use, and deletes the files that are not.
  [[nodiscard]] raftkit::Result<Survey> mark_and_sweep();
  [[nodiscard]] raftkit::Result<void> mark(const View& view, Survey& survey) const;
  [[nodiscard]] raftkit::Result<void> sweep(Survey& survey);
  [[nodiscard]] raftkit::Result<void> move_values(Pass& pass);
  /// Reads the values for one step, and advances the pass.
  [[nodiscard]] raftkit::Result<std::vector<KeyValue>> read_step(Pass& pass) const;
  [[nodiscard]] raftkit::Result<void> move_step(const std::vector<KeyValue>& step,
                                                const Pass& pass) const;
  /// Fails if the step could fill the disk. A write that fails would stop the member.
  [[nodiscard]] raftkit::Result<void> check_disk_space(const std::vector<KeyValue>& step,
                                                       const Pass& pass) const;
  [[nodiscard]] bool may_convert() const;
  [[nodiscard]] bool is_large_and_inline(const StoredVersion& version) const;

  Database& database_;
  ValueLog& values_;
  const Hooks hooks_;
  const std::atomic<bool>& is_stopping_;
  std::atomic<bool> is_requested_ = false;
  bool is_rolling_back_ = false;     // at the last scan
  std::uint64_t history_bytes_ = 0;  // at the last scan
  std::int64_t garbage_left_ = 0;    // by the last collection
};

}  // namespace kvstore::mvcc
