// A LevelDB database and what belongs to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <leveldb/db.h>
#include <leveldb/env.h>
#include <leveldb/write_batch.h>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

#include "mvcc/db/merge_gate.hpp"
#include "mvcc/db/priority_mutex.hpp"
#include "mvcc/db/slice.hpp"
#include "mvcc/db/staged_db.hpp"
#include "mvcc/history/recent_counts.hpp"
#include "mvcc/values/value_log.hpp"

namespace kvstore::mvcc {

/// docs/decisions/0043-history-files.md gives the design.
struct HistoryOptions {
  /// A block ends with the revision that brings it to this size, or with a commit.
  std::size_t block_bytes = 4096;
  /// A key's version with a multiple of this number is an *anchor*: it goes to the table of
  /// superseded versions. A read of an old revision follows fewer puts than this back from there.
  std::int64_t versions_per_anchor = 16;
};

struct DatabaseOptions {
  std::size_t cache_bytes = std::size_t{16} << 20;
  std::size_t write_buffer_bytes = std::size_t{16} << 20;
  StagedDb::Limits stages = {};
  ValueOptions values = {};
  HistoryOptions history = {};
  /// How many tables keep their index and filter in memory. The default covers 8 GiB. The disk
  /// bounds the descriptors.
  int open_tables = 4096;
};

/// Thread-safe.
class Database {
 public:
  /// Errors: io_error · out_of_space · corrupt_data, with the directory.
  [[nodiscard]] static raftkit::Result<std::shared_ptr<Database>> open(
      raftkit::storage::Disk& disk, const std::string& directory, const DatabaseOptions& options);

  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;
  ~Database();  // the database goes before what it uses, and after it what on_close() said

  /// Called when nobody uses the database any more and its files are closed. Set it before others
  /// can see this object end.
  void on_close(std::function<void()> then) { then_ = std::move(then); }

  /// Its reads are verified, and its iterators end where something cannot be read: verify_reads().
  [[nodiscard]] leveldb::DB& db() { return *db_; }
  /// The large values. What has been flushed there is durable before a later write() is.
  [[nodiscard]] ValueLog& values() { return *values_; }
  /// The same holds for the blocks of the history.
  [[nodiscard]] ValueLog& history_files() { return *history_files_; }
  [[nodiscard]] const HistoryOptions& history_options() const { return history_options_; }
  [[nodiscard]] RecentCounts& recent_counts() { return recent_counts_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }

  /// The value at `key`, or empty.
  [[nodiscard]] raftkit::Result<std::optional<std::string>> get(std::string_view key,
                                                                const leveldb::Snapshot* snapshot);
  /// Writes `batch` and empties it. A `synced` one survives a power loss, with everything written
  /// before it; of `staged` ones any crash may take a suffix. Errors: io_error, also of an earlier
  /// staged write; nothing more can be written.
  enum class Durability { staged, synced };
  [[nodiscard]] raftkit::Result<void> write(leveldb::WriteBatch& batch, Durability durability);
  /// Makes all earlier writes durable. Errors: as write().
  [[nodiscard]] raftkit::Result<void> sync();
  /// Returns when LevelDB has all that is staged. Errors: as write().
  [[nodiscard]] raftkit::Result<void> drain();
  /// What is in no file yet, roughly.
  [[nodiscard]] std::uint64_t staged_bytes() const { return db_->bytes(); }
  /// What only old views keep in memory.
  [[nodiscard]] std::size_t outdated_stage_bytes() const { return db_->outdated_bytes(); }
  /// Drops what was removed or overwritten between the two keys. Not for db(): see syncs_.
  void merge_tables(std::string_view begin, std::string_view end);
  /// To be kept with a view that outlives a compaction for a short time. A merge cannot drop what
  /// such a view shows, so the Compactor merges later.
  [[nodiscard]] std::shared_ptr<const void> postpone_merges() const { return postponements_; }
  [[nodiscard]] bool are_merges_postponed() const { return postponements_.use_count() > 1; }
  /// Verifies what LevelDB reads only once: that the database exists, and the ends of all tables.
  /// Also verifies that the value files and the history files exist. Errors: corrupt_data ·
  /// io_error.
  [[nodiscard]] raftkit::Result<void> verify_files();

  /// Bytes in tables and of what waits to be written into some, roughly.
  [[nodiscard]] std::uint64_t used_bytes();

  /// What LevelDB says, with the directory. `status` must not be ok. Damage goes to damage(), with
  /// the `key` at or after which it was met.
  [[nodiscard]] raftkit::Error error(const leveldb::Status& status,
                                     std::string_view key = {}) const;
  /// A record that makes no sense.
  [[nodiscard]] raftkit::Error corruption(std::string_view what, std::string_view key = {}) const;
  [[nodiscard]] Damage& damage() const { return *damage_; }

 private:
  Database() = default;

  std::string directory_;
  std::shared_ptr<Damage> damage_ = std::make_shared<Damage>();  // that of values_, once it is open
  std::function<void()> then_;
  const std::shared_ptr<const void> postponements_ = std::make_shared<char>();
  std::unique_ptr<leveldb::Env> env_;
  std::unique_ptr<MergeGate> merges_;
  std::unique_ptr<const leveldb::FilterPolicy> filter_;
  std::unique_ptr<leveldb::Cache> cache_;
  std::unique_ptr<ValueLog> values_;
  std::unique_ptr<ValueLog> history_files_;
  HistoryOptions history_options_;
  RecentCounts recent_counts_;
  std::unique_ptr<StagedDb> db_;
  // LevelDB 1.23 crashes when a sync fails while it merges tables on request: the failure wakes the
  // caller, who takes back the request that LevelDB's thread is still at.
  PriorityMutex syncs_;
};

}  // namespace kvstore::mvcc
