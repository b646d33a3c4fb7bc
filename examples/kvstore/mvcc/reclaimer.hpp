// Gives the space of removed records back to the file system.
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

/// LevelDB keeps what was removed in its tables until it happens to merge them. This knows how much
/// that is, roughly, and has the tables merged when it is worth the work. Thread-safe.
class Reclaimer {
 public:
  /// `before_piece` is called before each piece of a merge, for work that must not wait for all.
  Reclaimer(Database& database, std::function<void()> before_piece);

  /// `bytes` of versions that ended at `revision`: they can go when that is compacted.
  void add(std::int64_t revision, std::uint64_t bytes);
  /// Whether a good part of the tables can go after a compaction at `revision`; then that is taken
  /// off the account.
  [[nodiscard]] bool take(std::int64_t revision);
  /// Writes what stands at a key once more, or its absence.
  using Rewrite = std::function<void(std::string_view)>;
  /// Merges all tables, a piece at a time, so that LevelDB's other work goes on in between. Ends
  /// early when `is_stopping`.
  void merge_tables(const std::atomic<bool>& is_stopping, const Rewrite& rewrite);
  /// The same, and leaves nothing behind that was removed while an old view kept it. LevelDB merges
  /// a table only with one above it: so there has to be one, which `rewrite` makes.
  void merge_all_tables(const std::atomic<bool>& is_stopping, const Rewrite& rewrite);
  /// Until LevelDB has caught up with what is written; else clients' writes would have to wait. But
  /// not for longer than `at_most`: under a load that never ends history has to go, too.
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

/// A text about halfway between the two; `begin` if there is none.
[[nodiscard]] std::string middle_of(std::string_view begin, std::string_view end);

}  // namespace kvstore::mvcc
