// LevelDB, written in large sorted batches by a thread of its own.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include <leveldb/db.h>

#include "mvcc/db/staged_snapshot.hpp"

namespace kvstore::mvcc {

/// A write goes into a Stage in memory, where reads find it. A stage that is full, or old enough,
/// goes into LevelDB as one batch: so a crash of the process takes a suffix of the writes, and
/// never a part of one. docs/decisions/0013-staged-writes.md says why.
///
/// A write waits only while two stages are full. One with `sync` returns when it and all before it
/// are durable. After LevelDB has refused a stage every write fails, and reads go on.
///
/// Thread-safe.
class StagedDb final : public leveldb::DB {
 public:
  struct Limits {
    /// A stage with so much memory is full. A batch of this size goes to LevelDB directly.
    std::size_t bytes = std::size_t{1} << 20;
    std::chrono::milliseconds age{100};  ///< of its first write
  };

  StagedDb(std::unique_ptr<leveldb::DB> inner, const Limits& limits);
  StagedDb(const StagedDb&) = delete;
  StagedDb& operator=(const StagedDb&) = delete;
  StagedDb(StagedDb&&) = delete;
  StagedDb& operator=(StagedDb&&) = delete;
  ~StagedDb() override;  // stores what is staged

  /// Returns when LevelDB has all that was written before, or has refused it.
  [[nodiscard]] leveldb::Status drain();
  /// Of the stages.
  [[nodiscard]] std::size_t bytes() const;

  // NOLINTBEGIN(readability-identifier-naming): LevelDB's names
  leveldb::Status Write(const leveldb::WriteOptions& options, leveldb::WriteBatch* batch) override;
  leveldb::Status Put(const leveldb::WriteOptions& options,
                      const leveldb::Slice& key,
                      const leveldb::Slice& value) override {
    return DB::Put(options, key, value);
  }
  leveldb::Status Delete(const leveldb::WriteOptions& options, const leveldb::Slice& key) override {
    return DB::Delete(options, key);
  }
  leveldb::Status Get(const leveldb::ReadOptions& options,
                      const leveldb::Slice& key,
                      std::string* value) override {
    return snapshot_for(options).get(options, key, value);
  }
  /// Forwards only.
  leveldb::Iterator* NewIterator(const leveldb::ReadOptions& options) override {
    return snapshot_for(options).walk(options).release();
  }
  const leveldb::Snapshot* GetSnapshot() override;
  void ReleaseSnapshot(const leveldb::Snapshot* snapshot) override;
  void CompactRange(const leveldb::Slice* begin, const leveldb::Slice* end) override;
  /// These two know nothing of the stages.
  bool GetProperty(const leveldb::Slice& property, std::string* value) override {
    return inner_->GetProperty(property, value);
  }
  void GetApproximateSizes(const leveldb::Range* range, int count, std::uint64_t* sizes) override {
    inner_->GetApproximateSizes(range, count, sizes);
  }
  // NOLINTEND(readability-identifier-naming)

 private:
  using Clock = std::chrono::steady_clock;
  using Lock = std::unique_lock<std::mutex>;

  [[nodiscard]] std::shared_ptr<const Layers> layers() const;
  void set_layers(Layers layers);
  [[nodiscard]] StagedSnapshot snapshot_for(const leveldb::ReadOptions& options) const;
  [[nodiscard]] std::shared_ptr<const leveldb::Snapshot> snapshot_of_inner();
  [[nodiscard]] leveldb::Status take(leveldb::WriteBatch& batch);
  void run();

  // With mutex_ held:
  [[nodiscard]] leveldb::Status stage(const leveldb::WriteBatch& batch, Lock& lock);
  [[nodiscard]] leveldb::Status write_directly(leveldb::WriteBatch& batch, Lock& lock);
  [[nodiscard]] leveldb::Status drain(Lock& lock);
  [[nodiscard]] bool is_open_stage_empty() const { return layers_->open->last_batch() == 0; }
  void fail(const leveldb::Status& why);
  void close_stage();
  void store_closed_stage(leveldb::WriteBatch& batch, Lock& lock);

  const std::unique_ptr<leveldb::DB> inner_;
  const Limits limits_;

  // Guards layers_ for readers, who must not wait for a write. A change takes both mutexes.
  mutable std::mutex layers_mutex_;
  std::shared_ptr<const Layers> layers_;

  // Guards adding to the open stage. Held while a direct write waits, which a stage would overtake.
  std::mutex writers_mutex_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  Clock::time_point due_;  // when the open stage is old enough
  std::uint64_t stored_stages_ = 0;
  leveldb::Status outcome_;
  bool is_ending_ = false;
  std::thread thread_;  // last: it uses the others
};

}  // namespace kvstore::mvcc
