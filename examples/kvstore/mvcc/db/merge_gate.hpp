// An environment for LevelDB in which reads start no merges of tables.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>

#include <leveldb/env.h>

namespace kvstore::mvcc {

/// LevelDB merges a table when reads have often looked into it in vain, and has no option against
/// that. With Bloom filters, such a look costs far less than the merge. This class therefore holds
/// a background job that a read has scheduled until writes need the background thread.
///
/// While a job is held, LevelDB schedules no other one. A write would wait for that only after a
/// whole write buffer more, and the job starts long before. Thread-safe.
class MergeGate final : public leveldb::EnvWrapper {
 public:
  MergeGate(leveldb::Env& inner, std::size_t write_buffer_bytes)
      : EnvWrapper(&inner), most_bytes_(write_buffer_bytes / kMostOverhead) {}

  /// Runs `call`, which writes `bytes` to LevelDB.
  void writing(std::size_t bytes, const std::function<void()>& call);
  /// Runs `call`, which needs the background thread: it opens, merges or closes the database.
  void merging(const std::function<void()>& call) { writing(most_bytes_, call); }

  // NOLINTNEXTLINE(readability-identifier-naming): LevelDB's name
  void Schedule(void (*function)(void*), void* argument) override;

 private:
  /// The smallest record takes less than so many times its size in the write buffer.
  static constexpr std::size_t kMostOverhead = 16;

  void start();

  const std::size_t most_bytes_;
  std::mutex mutex_;           // guards what follows
  std::function<void()> job_;  // A database has one job at a time.
  bool is_held_ = false;
  std::size_t written_bytes_ = 0;  // since the job was held
  std::size_t writers_ = 0;
};

}  // namespace kvstore::mvcc
