// What the quota counts. docs/decisions/0044-quota.md gives the reasons.
#pragma once

#include <cstdint>
#include <string>

#include <leveldb/write_batch.h>

#include "raftkit/result.hpp"

namespace kvstore::mvcc {

class View;

/// The sizes of the versions, which follow from the log alone. Every sixteenth revision, and each
/// that ends much, puts a *mark* with `ended_bytes` into the table `q`. A compaction frees the sum
/// of the last mark up to its revision, so it needs no scan.
struct QuotaSums {
  /// A version counts this besides its key and its value, and a lease counts only this.
  static constexpr std::uint64_t kRecordBytes = 64;

  /// The sums hold for this revision. An older release writes to the store without updating them.
  std::int64_t revision = 1;
  std::uint64_t written_bytes = 0;  ///< of all versions
  std::uint64_t ended_bytes = 0;    ///< of those that were replaced or deleted

  /// Adds the next revision, and perhaps its mark to `batch`.
  void add_revision(std::uint64_t written, std::uint64_t ended, leveldb::WriteBatch& batch);
};

[[nodiscard]] std::string encode(const QuotaSums& sums);

/// Returns the size of the leases, and of the versions that are not compacted.
[[nodiscard]] std::uint64_t count_for_quota(const View& view);
/// Returns the sums of a store that is being opened. A store from an older release or a backup has
/// none. It is read whole, except what is damaged, and gets its sums and marks. Such a store must
/// fit into `quota_bytes`, and so must a quota that 0.7.0 has extended. A refusal changes nothing,
/// and a store that has passed once passes with any quota. Errors: invalid_option · io_error.
[[nodiscard]] raftkit::Result<QuotaSums> open_quota_sums(const View& view,
                                                         std::uint64_t quota_bytes);

}  // namespace kvstore::mvcc
