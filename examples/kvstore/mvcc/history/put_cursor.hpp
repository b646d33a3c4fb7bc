// A cursor over the puts in the history files of a view.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <leveldb/iterator.h>

#include "raftkit/result.hpp"

#include "mvcc/history/block.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// What it shows is valid until it moves. An error appears in outcome(), and ends the walk for
/// good. `view` must outlive it. Owner: one thread at a time.
class PutCursor {
 public:
  /// It is at the end until the first seek(), and costs nothing until then.
  explicit PutCursor(const View& view) : view_(view) {}

  /// Goes to the first put from the change `number` of `revision` on.
  void seek(std::int64_t revision, std::uint32_t number = 0);
  void next();
  [[nodiscard]] bool at_end() const { return at_ >= count_; }
  [[nodiscard]] const RecordedPut& now() const { return block_.puts()[at_]; }
  [[nodiscard]] const raftkit::Result<void>& outcome() const { return outcome_; }

  /// The number of blocks that it has read.
  [[nodiscard]] std::size_t reads() const { return reads_; }

 private:
  void read();

  const View& view_;
  std::unique_ptr<leveldb::Iterator> index_;  // at the record of block_
  Block block_;
  std::size_t count_ = 0;  // of the puts in block_; 0 at the end
  std::size_t at_ = 0;
  std::size_t reads_ = 0;
  raftkit::Result<void> outcome_;
};

}  // namespace kvstore::mvcc
