// Reads of a database whose newest writes are in stages.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <leveldb/db.h>

#include "mvcc/db/stage.hpp"

namespace kvstore::mvcc {

/// Where the records of a StagedDb are, the newest first.
struct Layers {
  std::shared_ptr<Stage> open;          ///< takes the writes
  std::shared_ptr<const Stage> closed;  ///< on its way into LevelDB; may be null
  std::shared_ptr<const leveldb::Snapshot> stored;
};

/// The layers as they are when it is made. `db`, which `stored` is of, must outlive it and its
/// iterators. Immutable.
class StagedSnapshot final : public leveldb::Snapshot {
 public:
  StagedSnapshot(leveldb::DB& db, std::shared_ptr<const Layers> layers)
      : db_(&db), layers_(std::move(layers)), last_batch_(layers_->open->last_batch()) {}

  /// As DB::Get.
  [[nodiscard]] leveldb::Status get(leveldb::ReadOptions options,
                                    const leveldb::Slice& key,
                                    std::string* value) const;
  /// As DB::NewIterator, but forwards only. It ends with an error where LevelDB's does.
  [[nodiscard]] std::unique_ptr<leveldb::Iterator> walk(leveldb::ReadOptions options) const;

 private:
  leveldb::DB* db_;
  std::shared_ptr<const Layers> layers_;
  std::uint64_t last_batch_;  // of the open stage
};

}  // namespace kvstore::mvcc
