// The writes of commands on their way into one batch.
#pragma once

#include <cstdint>
#include <rocksdb/write_batch.h>
#include <string>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

/// Empties each range that ends before it begins, which RocksDB would refuse in the middle of the
/// write. Turns each SingleDelete into a Delete, because compactions would otherwise decide
/// whether an overwritten value comes back.
void make_deletions_safe(rocksdb::WriteBatch& batch, const RocksDbStateMachine::Database& database);

/// Owner: the state machine's thread.
class JoinedBatches {
 public:
  void append(const rocksdb::WriteBatch& batch);
  [[nodiscard]] std::size_t size() const { return data_.size(); }
  /// Returns one batch with all their records, and is empty afterwards.
  [[nodiscard]] rocksdb::WriteBatch take();

 private:
  std::string data_;
  std::uint32_t count_ = 0;
  std::size_t last_size_ = 0;
};

}  // namespace raftkit::rocks
