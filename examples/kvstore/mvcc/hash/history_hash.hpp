// One number for everything that the store knows of a stretch of revisions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// Members that hold the same history have the same number for the same revision and the same
/// View::compacted(), whatever was written or compacted since, and however it lies in files.
/// Members of different versions compare it: what goes into it must never change.
///
/// Of leases it has those that there were when `revision` was written: what is granted and ended
/// changes no revision, so that members show it at the same revision sooner or later.
///
/// Reads all keys and their history with checksums verified, in steps as large as the caller likes.
/// Owner: one thread at a time.
class HistoryHash {
 public:
  /// `revision` is in [view->compacted(), view->revision()].
  HistoryHash(std::shared_ptr<const View> view, std::int64_t revision);

  /// Reads on, and ends soon after `bytes`. Returns whether there is more. Errors: io_error ·
  /// corrupt_data.
  [[nodiscard]] raftkit::Result<bool> step(std::size_t bytes);
  /// Of what was read so far.
  [[nodiscard]] std::uint32_t value() const;

 private:
  [[nodiscard]] raftkit::Result<void> begin();
  /// Returns whether the record at which the iterator stands could be read.
  [[nodiscard]] bool add_present();
  [[nodiscard]] bool add_past();
  [[nodiscard]] bool add_lease();
  void add(const KeyValueView& version, std::int64_t superseded_by);

  std::shared_ptr<const View> view_;
  std::int64_t revision_;
  std::unique_ptr<leveldb::Iterator> records_;  // before its view ends
  bool has_begun_ = false;
  std::uint64_t sum_ = 0;
};

}  // namespace kvstore::mvcc
