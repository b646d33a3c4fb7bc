// The component that removes blocks from the front of the history files, and deletes the files.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/database.hpp"
#include "mvcc/history/block_index.hpp"
#include "mvcc/value_collector.hpp"

namespace kvstore::mvcc {

/// Each step leaves a complete store, so the work can be interrupted at any point. A file is
/// deleted only when no block in it has a record in the index, and that state is durable.
///
/// All functions have these errors: io_error · out_of_space · corrupt_data · stopped.
/// Owner: the compactor's thread.
class HistoryTrimmer {
 public:
  /// Returns where the store stands now.
  using Position = std::function<View::Position()>;

  HistoryTrimmer(Database& database,
                 ValueCollector::Hooks hooks,
                 Position position,
                 const std::atomic<bool>& is_stopping);

  /// Removes the blocks that are compacted. It does not read them, so they may be damaged. Returns
  /// whether there were any.
  [[nodiscard]] raftkit::Result<bool> remove_compacted();
  /// Moves all blocks into the tables if a hold has lowered the feature level.
  [[nodiscard]] raftkit::Result<void> maybe_convert();
  /// Moves the blocks that exist now into the tables, which have each value once, as far as the
  /// disk has the space.
  [[nodiscard]] raftkit::Result<void> defragment();

 private:
  /// The oldest blocks, as many as one step removes.
  [[nodiscard]] raftkit::Result<std::vector<BlockPlace>> read_front() const;
  /// Removes blocks that end before `end`, and returns whether there may be more. A block that is
  /// not compacted needs disk space for `free_files`.
  [[nodiscard]] raftkit::Result<bool> step(std::int64_t end, std::uint64_t free_files);
  [[nodiscard]] raftkit::Result<void> move_into_tables(std::int64_t end, std::uint64_t free_files);
  [[nodiscard]] raftkit::Result<void> delete_unused_files();

  Database& database_;
  ValueLog& files_;
  const ValueCollector::Hooks hooks_;
  const Position position_;
  const std::atomic<bool>& is_stopping_;
  // No block ends before this revision. A seek to the beginning would pass all removed records.
  std::int64_t first_revision_ = 0;
  bool may_have_unused_files_ = true;  // The last run may have left some.
};

}  // namespace kvstore::mvcc
