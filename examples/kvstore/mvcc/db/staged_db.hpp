// A write buffer in front of LevelDB, which a background thread flushes in large sorted batches.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <leveldb/db.h>

#include "mvcc/db/staged_snapshot.hpp"

namespace kvstore::mvcc {

/// A write is added to an in-memory Stage, where reads find it. A stage that is full or old enough
/// is written to LevelDB as one batch. A crash of the process therefore loses a suffix of the
/// writes, and never part of a write. docs/decisions/0013-staged-writes.md gives the reasons.
///
/// A write blocks only while two stages are full. A write with `sync` returns when it and all
/// earlier writes are durable. After LevelDB has failed to store a stage, every write fails, but
/// reads still work.
///
/// Thread-safe.
class StagedDb final : public leveldb::DB {
 public:
  struct Limits {
    /// A stage that uses this much memory is full. A batch of this size is written directly to
    /// LevelDB.
    std::size_t bytes = std::size_t{1} << 20;
    std::chrono::milliseconds age{100};  ///< a stage is flushed this long after its first write
  };

  /// Is called before each write to LevelDB, one call at a time. An error counts as LevelDB's.
  using Barrier = std::function<leveldb::Status()>;

  StagedDb(std::unique_ptr<leveldb::DB> inner, const Limits& limits, Barrier barrier = {});
  StagedDb(const StagedDb&) = delete;
  StagedDb& operator=(const StagedDb&) = delete;
  StagedDb(StagedDb&&) = delete;
  StagedDb& operator=(StagedDb&&) = delete;
  ~StagedDb() override;  // flushes the stages

  /// Blocks until all earlier writes have reached LevelDB or have failed.
  [[nodiscard]] leveldb::Status drain();
  /// The memory that the stages use.
  [[nodiscard]] std::size_t bytes() const;
  /// The memory of the stages that LevelDB has received, and that snapshots still keep.
  [[nodiscard]] std::size_t outdated_bytes() const;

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
  /// The iterator can only move forward.
  leveldb::Iterator* NewIterator(const leveldb::ReadOptions& options) override {
    return snapshot_for(options).walk(options).release();
  }
  const leveldb::Snapshot* GetSnapshot() override;
  void ReleaseSnapshot(const leveldb::Snapshot* snapshot) override;
  void CompactRange(const leveldb::Slice* begin, const leveldb::Slice* end) override;
  /// These two functions ignore the stages.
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
  [[nodiscard]] leveldb::Status store(leveldb::WriteBatch& batch);
  void run();

  // These functions require mutex_.
  [[nodiscard]] leveldb::Status stage(const leveldb::WriteBatch& batch, Lock& lock);
  [[nodiscard]] leveldb::Status write_directly(leveldb::WriteBatch& batch, Lock& lock);
  [[nodiscard]] leveldb::Status drain(Lock& lock);
  [[nodiscard]] bool is_open_stage_empty() const { return layers_->open->last_batch() == 0; }
  void fail(const leveldb::Status& why);
  void close_stage();
  void store_closed_stage(leveldb::WriteBatch& batch, Lock& lock);

  const std::unique_ptr<leveldb::DB> inner_;
  const Limits limits_;
  const Barrier barrier_;

  // Guards outdated_, and layers_ for readers, which must not wait for a write. Changing layers_
  // requires both this mutex and mutex_.
  mutable std::mutex layers_mutex_;
  std::shared_ptr<const Layers> layers_;
  std::vector<std::pair<std::weak_ptr<const Stage>, std::size_t>> outdated_;  // with their bytes

  // Guards additions to the open stage. It stays locked while a direct write waits, because a
  // staged write would overtake that write.
  std::mutex writers_mutex_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  Clock::time_point due_;  // when the open stage must be flushed
  std::uint64_t stored_stages_ = 0;
  leveldb::Status outcome_;
  bool is_ending_ = false;
  std::thread thread_;  // last, because it uses the other members
};

}  // namespace kvstore::mvcc
