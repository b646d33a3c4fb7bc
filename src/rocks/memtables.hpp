// The writes of one database that are not durable yet.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/disk.hpp"

#include "rocks/own_rows.hpp"
#include "rocks/pool.hpp"
#include "rocks/write_copies.hpp"

namespace raftkit::rocks {

/// Counts them for the pool, and decides when they are flushed. To *seal* the memtables only starts
/// their flush, so any thread may do it. It keeps a copy of each write until that is durable, for
/// the database that replaces a failed one. Owner: the state machine's thread, for the public
/// methods.
class Memtables final : private OpenDatabase::Observer {
 public:
  /// Gets the durable index, on a thread of the pool.
  using Done = std::function<void(Result<Index>)>;

  /// Everything up to `applied` is durable.
  Memtables(std::shared_ptr<Pool> pool,
            std::shared_ptr<OpenDatabase> database,
            storage::Disk& disk,
            Position applied);
  Memtables(const Memtables&) = delete;
  Memtables(Memtables&&) = delete;
  Memtables& operator=(const Memtables&) = delete;
  Memtables& operator=(Memtables&&) = delete;
  ~Memtables() override;

  /// Fails if the database cannot flush, and either RocksDB or the pool takes nothing more.
  [[nodiscard]] Result<void> check_takes_writes();
  /// Waits while the pool is full and a flush is running. After out_of_space, nothing was written.
  [[nodiscard]] Result<void> write(rocksdb::WriteBatch& batch,
                                   Position applied,
                                   std::uint64_t cluster_time);
  /// Returns whether a sync would begin another flush.
  [[nodiscard]] bool has_unsealed_writes();
  /// Makes all writes so far durable.
  void sync(Done done);
  /// Does the same, and flushes no later write until `done` has returned. If it cannot begin the
  /// flush, it calls `done` at once.
  void sync_and_hold(Done done);
  /// Waits until all syncs are answered.
  void settle();

  /// Returns whether RocksDB has an error that a new database on the same files may not have.
  [[nodiscard]] bool needs_reopening();
  /// Checks that the disk has space for what is not durable. Errors: out_of_space.
  [[nodiscard]] Result<void> check_room_to_flush();
  /// Repeats the writes that `successor` lacks. The database must be abandoned and settled.
  [[nodiscard]] Result<void> repeat_writes(const OpenDatabase& successor, Position its_applied);

 private:
  friend class Pool;
  using Lock = std::unique_lock<std::mutex>;
  struct Sealed {
    Position last;
    std::uint64_t cluster_time = 0;
    std::size_t bytes = 0;
    WriteCopies writes;
  };
  struct Waiter {
    Position position;
    Done done;
    bool holds = false;
  };

  void on_sealed() override;
  void on_flushed() override;
  void on_failed(const Error& error) override;

  // The rest needs the pool's mutex. A method that takes the lock releases it for a while.
  [[nodiscard]] std::size_t flushable_bytes() const {
    return is_held_ || is_stalled_ || !health_ ? 0 : open_bytes_;
  }
  [[nodiscard]] bool is_flushing() const { return health_ && !sealed_.empty(); }
  [[nodiscard]] bool lacks_room() const { return !health_ && !has_failed_; }
  [[nodiscard]] std::size_t unflushed_bytes() const;
  /// Returns what memtables of `bytes` and their copies take of the program's manager.
  [[nodiscard]] std::size_t charge_for(std::size_t bytes) const {
    return bytes == 0 ? 0 : 2 * bytes + arena_bytes_;
  }
  [[nodiscard]] bool crowds_manager() const;
  void release(const Sealed& sealed);
  void fail(const Error& error);
  /// Returns the limit for the memtables of the whole pool.
  [[nodiscard]] std::size_t limit() const;
  /// Runs `call` without the lock, while no other thread writes or seals.
  template <class Call>
  Result<void> alone(Lock& lock, const Call& call);
  [[nodiscard]] Result<void> check_room(std::size_t bytes) const;
  void seal(Lock& lock);
  void seal_for_waiters(Lock& lock);
  void note_sealed();
  void plan_retry();
  void forget_durable(Lock& lock, Position durable);
  void review(Lock& lock);

  const std::shared_ptr<Pool> pool_;
  const std::shared_ptr<OpenDatabase> database_;
  storage::Disk& disk_;
  const std::size_t most_unflushed_bytes_;
  const std::shared_ptr<rocksdb::WriteBufferManager> manager_;  // may be null
  const std::size_t arena_bytes_;
  std::uint64_t free_bytes_ = 0;  // of the disk; only the owner uses this and the next one
  std::size_t bytes_until_look_ = 0;

  Position applied_;
  std::uint64_t cluster_time_ = 0;  // of the last write
  Position sealed_up_to_;
  Position durable_;
  std::size_t open_bytes_ = 0;
  WriteCopies open_writes_;
  std::deque<Sealed> sealed_;
  std::deque<Waiter> waiters_;
  Result<void> health_;      // why it cannot flush
  bool has_failed_ = false;  // Otherwise the only trouble can be that a flush would not fit.
  bool is_busy_ = false;
  bool is_in_review_ = false;
  bool is_held_ = false;
  bool is_stalled_ = false;  // RocksDB refuses a flush while it stops writes for its compactions.
  bool is_retry_due_ = false;
};

}  // namespace raftkit::rocks
