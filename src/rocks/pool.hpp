// What the databases of a RocksDbPool share.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <rocksdb/cache.h>
#include <rocksdb/write_buffer_manager.h>
#include <thread>
#include <vector>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

class Memtables;

/// Returns the block cache of the databases without a pool. It is larger by `bytes` for each owner
/// that has a claim, up to its share of RocksDbPool::kDefaultBytes. `owner` may be null.
[[nodiscard]] std::shared_ptr<rocksdb::Cache> claim_cache_of_process(
    const std::shared_ptr<const void>& owner, std::size_t bytes);

/// RocksDB's threads write the files. The pool's threads learn when they are done, and tell those
/// who wait. That may block on a database's files, so a spare thread serves the others meanwhile.
/// Thread-safe.
class Pool {
 public:
  /// Half of `write_bytes` is for the memtables, and half for the copies of their writes.
  Pool(std::size_t write_bytes, std::shared_ptr<rocksdb::Cache> cache)
      : memtable_limit_(write_bytes / 2), cache_(std::move(cache)) {}
  Pool(const Pool&) = delete;
  Pool(Pool&&) = delete;
  Pool& operator=(const Pool&) = delete;
  Pool& operator=(Pool&&) = delete;
  ~Pool();

  [[nodiscard]] static std::shared_ptr<Pool> with_limit(std::size_t bytes);
  /// Returns the pool of the databases that name none and have the same limits for their memtables.
  /// It has no cache.
  [[nodiscard]] static std::shared_ptr<Pool> of_process(const RocksDbOptions& options,
                                                        const StateMachineHome& home);

  [[nodiscard]] const std::shared_ptr<rocksdb::Cache>& cache() const { return cache_; }
  [[nodiscard]] std::size_t used_bytes();

 private:
  friend class Memtables;

  // These need the mutex.
  void add(Memtables& member);
  void schedule(Memtables& member);
  /// Returns the database whose flush frees most, or null if that is not worth a flush.
  [[nodiscard]] Memtables* largest(bool skips_busy) const;
  [[nodiscard]] bool is_flushing() const;
  void add_thread();

  void run();

  const std::size_t memtable_limit_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  std::mutex
      mutex_;  // guards what follows, and the members' state; never held in a call of RocksDB
  std::condition_variable has_work_;
  std::condition_variable has_changed_;
  std::vector<Memtables*> members_;
  std::deque<Memtables*> due_;
  std::size_t reviews_ = 0;     // that are running
  std::size_t open_bytes_ = 0;  // of the memtables that take writes
  std::size_t all_bytes_ = 0;
  bool is_ending_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace raftkit::rocks
