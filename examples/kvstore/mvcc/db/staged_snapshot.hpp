// A read snapshot of a StagedDb, which merges its stages with LevelDB.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <leveldb/db.h>

#include "mvcc/db/stage.hpp"

namespace kvstore::mvcc {

/// The places that hold the records of a StagedDb, newest first.
struct Layers {
  std::shared_ptr<Stage> open;          ///< receives new writes
  std::shared_ptr<const Stage> closed;  ///< being written to LevelDB; may be null
  std::shared_ptr<const leveldb::Snapshot> stored;
};

/// Sees the layers as they are at its construction. `db` is the database of Layers::stored, and
/// must outlive the snapshot and its iterators. Immutable.
class StagedSnapshot final : public leveldb::Snapshot {
 public:
  StagedSnapshot(leveldb::DB& db, std::shared_ptr<const Layers> layers)
      : db_(&db), layers_(std::move(layers)), last_batch_(layers_->open->last_batch()) {}

  /// Behaves like DB::Get.
  [[nodiscard]] leveldb::Status get(leveldb::ReadOptions options,
                                    const leveldb::Slice& key,
                                    std::string* value) const;
  /// Behaves like DB::NewIterator, but the iterator can only move forward. It stops with an error
  /// where LevelDB's iterator does.
  [[nodiscard]] std::unique_ptr<leveldb::Iterator> walk(leveldb::ReadOptions options) const;

 private:
  leveldb::DB* db_;
  std::shared_ptr<const Layers> layers_;
  std::uint64_t last_batch_;  // the last visible batch of the open stage
};

}  // namespace kvstore::mvcc
