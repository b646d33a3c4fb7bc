// A hash of the store's keys, history and leases up to a revision.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// Members with the same history compute the same hash for the same revision and the same
/// View::compacted(). Later writes, the progress of a compaction and the layout of the files do not
/// affect it. Members of different versions compare the hash, so its inputs must never change.
///
/// The hash covers the leases that existed when `revision` was written. Granting or revoking a
/// lease need not create a revision, so members at the same revision can have different current
/// leases.
///
/// The class reads the whole store with checksums verified, in steps whose size the
/// caller chooses. If all is intact, the store forgets its Damage. Owner: one thread at a time.
class HistoryHash {
 public:
  /// `revision` must be in [view->compacted(), view->revision()].
  HistoryHash(std::shared_ptr<const View> view, std::int64_t revision);

  /// Reads about `bytes` more, and returns whether records remain.
  /// Errors: io_error, corrupt_data.
  [[nodiscard]] raftkit::Result<bool> step(std::size_t bytes);
  /// The hash of the records read so far.
  [[nodiscard]] std::uint32_t value() const;
  /// A hash of the users, roles and auth settings. They have no history, so it is comparable only
  /// between views of the same log index.
  [[nodiscard]] std::uint64_t policy_sum() const { return policy_sum_; }

 private:
  [[nodiscard]] raftkit::Result<void> begin();
  /// These two functions add the iterator's current record.
  [[nodiscard]] raftkit::Result<void> add_block();
  [[nodiscard]] raftkit::Result<void> add_lease();
  [[nodiscard]] raftkit::Result<void> add_version(std::string_view stored_key,
                                                  std::string_view record);
  [[nodiscard]] raftkit::Result<void> add(const KeyValueView& version, std::int64_t superseded_by);

  std::shared_ptr<const View> view_;
  std::int64_t revision_;
  std::unique_ptr<leveldb::Iterator> records_;  // must be destroyed before view_
  bool has_begun_ = false;
  std::uint64_t earlier_reports_ = view_->database().damage().report_count();
  raftkit::Result<void> has_all_values_;
  std::string last_key_;
  std::uint64_t sum_ = 0;
  std::uint64_t policy_sum_ = 0;
  std::size_t read_bytes_ = 0;  // in this step
  std::string value_;           // a buffer
};

}  // namespace kvstore::mvcc
