// A state machine on RocksDB, of which the application writes only the commands. Link
// raftkit::rocksdb.
//
// Tier: start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <rocksdb/db.h>
#include <rocksdb/utilities/write_batch_with_index.h>
#include <rocksdb/version.h>
#include <string>
#include <vector>

#include "raftkit/state_machine.hpp"

namespace raftkit {

namespace detail {

// RocksDB's classes change with each release, so the linker must refuse another one than raftkit's.
template <int Major, int Minor>
bool build_raftkit_with_this_rocksdb_release() noexcept;

static const bool kIsRocksDbChecked =
    build_raftkit_with_this_rocksdb_release<ROCKSDB_MAJOR, ROCKSDB_MINOR>();

}  // namespace detail

namespace rocks {
class Pool;
}

/// The memory that several databases share. It holds their block cache with the indexes and
/// filters, and their memtables, of which it flushes the largest first. Copies refer to the same
/// pool. Thread-safe.
class RocksDbPool {
 public:
  /// The size of the pool that bounds a process's databases unless they are given another one.
  static constexpr std::size_t kDefaultBytes = std::size_t{512} << 20;

  /// Makes a pool that limits the memory to `limit_bytes`, or to 16 MiB if that is more. The cache
  /// gets three eighths, and so do the memtables together with the copies of their writes.
  explicit RocksDbPool(std::size_t limit_bytes);

  /// Returns the memory that the cache, the memtables and their copies take now.
  [[nodiscard]] std::size_t used_bytes() const;

 private:
  friend class RocksDbStateMachine;
  std::shared_ptr<rocks::Pool> pool_;
};

/// The options of a RocksDbStateMachine.
struct RocksDbOptions {
  /// The options of the database and of its default column family. Nothing but commands may change
  /// what a command reads. docs/reference/rocksdb.md lists the options that raftkit sets or
  /// refuses.
  rocksdb::Options database = {};
  /// Further column families, which are created if they are missing. The name `raftkit` is taken.
  std::vector<rocksdb::ColumnFamilyDescriptor> families = {};
  /// Whether commands come in sessions, which apply each one once. It must be the same on all
  /// members and at each start. Service uses sessions by itself; on a Node, propose through
  /// Session.
  bool sessions = true;
  /// The versions of the application's commands, for rolling upgrades.
  CommandVersions versions = {};
  /// The pool of the database, whose cache replaces that of the options. Without a value, the
  /// options decide how much memory a database takes, and the pool of the process only bounds the
  /// sum of RocksDB's default caches and of the memtables. docs/reference/rocksdb.md has the rules.
  std::optional<RocksDbPool> pool = {};
};

/// Keeps a replicated state in RocksDB. It stores the applied index and the sessions together with
/// each command's writes, sends checkpoints as snapshots, computes digests, and reports damage so
/// that the replica is repaired. RocksDB writes no log of its own, because Raft's log replaces it.
///
///     struct Notes : RocksDbStateMachine {
///       using RocksDbStateMachine::RocksDbStateMachine;
///       Bytes apply_command(const Command& command, const Database&, Batch& batch) override {
///         check(batch.Put("note", command.payload.view()));
///         return {};
///       }
///     };
///
/// After a restore, a Service calls the factory again, so the class may keep what its constructor
/// has read. The new object takes over the open database with the first object's options.
///
/// A full disk, a lack of descriptors and a failed flush only pause the replica. A class that keeps
/// files of its own must wrap this one, because it cannot override async_sync().
///
/// Threads: as for StateMachine, except for database() and check().
class RocksDbStateMachine : public StateMachine {
 public:
  /// The writes of one command. To delete a range, use its GetWriteBatch().
  using Batch = rocksdb::WriteBatchWithIndex;

  /// An open database. It refuses writes with Status::NotSupported, because only a Batch writes.
  struct Database {
    rocksdb::DB* db = nullptr;  ///< It is never null, and is a wrapper of RocksDB's own object.
    std::map<std::string, rocksdb::ColumnFamilyHandle*, std::less<>>
        families;  ///< The column families by name.
  };

  /// Opens the database, or creates it at the first start. If that fails, the member's start
  /// reports the error, or repairs the replica if the error is damage.
  explicit RocksDbStateMachine(const StateMachineHome& home, RocksDbOptions options = {});
  RocksDbStateMachine(const RocksDbStateMachine&) = delete;
  RocksDbStateMachine(RocksDbStateMachine&&) = delete;
  RocksDbStateMachine& operator=(const RocksDbStateMachine&) = delete;
  RocksDbStateMachine& operator=(RocksDbStateMachine&&) = delete;
  /// Releases the database.
  ~RocksDbStateMachine() override;

  /// Returns the database, on any thread. Keep the result for one read: it stays open even if a
  /// snapshot or a background error makes raftkit replace it meanwhile. Inside
  /// Replica::read_in_parallel(), its Get(), MultiGet(), NewIterator() and NewIterators() all see
  /// the state at the start of the read. Inside a compaction filter, it shows the flushed state,
  /// and has no iterators. Throws StateDamaged if the database could not be opened.
  [[nodiscard]] std::shared_ptr<const Database> database() const;

  /// Returns true for a success, and false if a key was not found. Throws StateDamaged for a wrong
  /// checksum, a missing file or an unreadable sector, and std::runtime_error for any other error.
  static bool check(const rocksdb::Status& status);

  /// Calls apply_command() for the commands, and stores their writes together with the applied
  /// index. If the disk fills during the call, it waits for room. It throws std::runtime_error
  /// instead if the node stops, or if it does not run on the node's apply thread.
  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override;
  /// Throws DiskFull while the database takes no more writes, because it cannot flush.
  void require_room_to_apply() override;
  /// Returns StateMachineKind::on_disk.
  [[nodiscard]] StateMachineKind kind() const override { return StateMachineKind::on_disk; }
  /// Returns the applied index that the database holds, or the error with which opening it failed.
  [[nodiscard]] Result<Index> applied_index() override;
  /// Flushes the database in the background, and calls `done` with the index that is then durable.
  /// `done` runs on another thread.
  void async_sync(std::function<void(Result<Index>)> done) final;
  /// Returns true, because the database loses nothing when a flush or a restore lacks something.
  [[nodiscard]] bool survives_full_disk() const final { return true; }
  /// Returns a source that reads a RocksDB checkpoint of the current state.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override;
  /// Returns a sink that replaces the database with a received checkpoint.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override;
  /// Returns true, because a snapshot is a directory of files.
  [[nodiscard]] bool has_file_snapshots() const override { return true; }
  /// Returns RocksDbOptions::versions, adapted with in_sessions() if sessions are on.
  [[nodiscard]] CommandVersions command_versions() const override;
  /// Returns 1, or a number that stands for the column families with a compaction filter.
  [[nodiscard]] std::uint32_t digest_version() const override;
  /// Returns a source that hashes the keys and values of the current state, except in column
  /// families with a compaction filter.
  [[nodiscard]] Result<std::unique_ptr<DigestSource>> capture_digest(
      const SnapshotMeta& meta) override;
  /// Returns the clock of the sessions, or null without RocksDbOptions::sessions.
  [[nodiscard]] std::shared_ptr<ClusterClock> clock_of_sessions() const override;
  /// Makes database() show the present state to the calling thread, which must also release the
  /// result.
  [[nodiscard]] std::shared_ptr<const void> pin_state_for_thread() const override;

 protected:
  /// Adds the writes of `command` to `batch`, and returns the answer for its proposer. `database`
  /// holds the writes of all earlier commands. The function must be deterministic, and should pass
  /// each status to check(). Answer an invalid command instead of throwing: an exception stops the
  /// replica on every member.
  virtual Bytes apply_command(const Command& command, const Database& database, Batch& batch) = 0;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace raftkit
