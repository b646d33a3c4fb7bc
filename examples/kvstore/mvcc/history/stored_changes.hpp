// A cursor over the recorded changes of a view, whether a table or a history file has them.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include <leveldb/iterator.h>

#include "raftkit/result.hpp"

#include "mvcc/history/put_cursor.hpp"
#include "mvcc/records.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// The changes come in the order of their revisions and numbers. An error appears in outcome(), and
/// ends the walk. `view` must outlive the cursor. Owner: one thread at a time.
class StoredChanges {
 public:
  /// Begins at the first change from `revision` on.
  StoredChanges(const View& view, std::int64_t revision);

  void seek(std::int64_t revision, std::uint32_t number);
  void next();
  [[nodiscard]] bool at_end() const { return place_ == kEnd; }
  [[nodiscard]] raftkit::Result<void> outcome() const;

  [[nodiscard]] std::int64_t revision() const { return place_.first; }
  [[nodiscard]] std::uint32_t number() const { return place_.second; }
  /// Valid until the cursor moves. Errors: corrupt_data.
  [[nodiscard]] raftkit::Result<Change> change() const;

 private:
  using Place = std::pair<std::int64_t, std::uint32_t>;
  static constexpr Place kEnd = {INT64_MAX, 0};

  [[nodiscard]] Place place_in_table() const;
  [[nodiscard]] Place place_in_files() const;
  void choose();

  const View& view_;
  std::unique_ptr<leveldb::Iterator> table_;
  PutCursor puts_;
  Place place_ = kEnd;
};

}  // namespace kvstore::mvcc
