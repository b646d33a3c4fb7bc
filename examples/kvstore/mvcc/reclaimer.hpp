// The component that returns the disk space of removed records to the file system.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "mvcc/database.hpp"

namespace kvstore::mvcc {

/// LevelDB keeps removed records in its tables until it happens to merge them. The Reclaimer
/// estimates their size and has the tables merged when that is worth the work. Thread-safe.
class Reclaimer {
 public:
  /// A merge proceeds in pieces, which are ranges of keys. `before_piece` is called before each,
  /// for work that must not wait for the whole merge.
  Reclaimer(Database& database, std::function<void()> before_piece);

  /// Records that `bytes` of versions were superseded at `revision`. A compaction at that revision
  /// makes them reclaimable.
  void add(std::int64_t revision, std::uint64_t bytes);
  /// Returns whether a compaction at `revision` frees enough of the tables to justify a merge. If
  /// so, it subtracts those bytes from the estimate.
  [[nodiscard]] bool take(std::int64_t revision);
  /// A function that writes a key's record again, or a deletion if the key has no record.
  using Rewrite = std::function<void(std::string_view)>;
  /// Merges all tables one piece at a time, so that LevelDB can do its other work in between.
  /// Returns early when `is_stopping` is set.
  void merge_tables(const std::atomic<bool>& is_stopping, const Rewrite& rewrite);
  /// Like merge_tables(), but also drops records that were removed while an old view kept them.
  /// LevelDB merges a table only with a table of the level above it, so `rewrite` creates one.
  void merge_all_tables(const std::atomic<bool>& is_stopping, const Rewrite& rewrite);
  /// Blocks until LevelDB's own merges have caught up with the writes, because clients' writes
  /// would stall otherwise. It waits no longer than `at_most`, because history must also be removed
  /// under constant load.
  void wait_while_busy(const std::atomic<bool>& is_stopping, std::chrono::milliseconds at_most);

 private:
  using Merge = std::function<void(std::string_view begin, std::string_view end)>;
  void merge_pieces(const std::atomic<bool>& is_stopping,
                    std::uint64_t piece_bytes,
                    const Merge& merge);

  struct Ended {
    std::int64_t revision = 0;
    std::uint64_t bytes = 0;
  };

  Database& database_;
  const std::function<void()> before_piece_;
  std::mutex mutex_;  // guards ended_ and ended_bytes_
  std::vector<Ended> ended_;
  std::uint64_t ended_bytes_ = 0;  // their sum
};

/// Returns a key about halfway between `begin` and `end`, or `begin` if there is none.
[[nodiscard]] std::string middle_of(std::string_view begin, std::string_view end);

}  // namespace kvstore::mvcc
