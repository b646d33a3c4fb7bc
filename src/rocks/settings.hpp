// Turns the application's RocksDB options into those that replication needs.
#pragma once

#include <memory>
#include <rocksdb/cache.h>
#include <rocksdb/write_buffer_manager.h>
#include <string>
#include <vector>

#if __has_include(<rocksdb/advanced_cache.h>)  // It defines Cache since RocksDB 8.
#include <rocksdb/advanced_cache.h>
#endif

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

inline constexpr const char* kOwnFamily = "raftkit";

/// Returns `damaged`, out_of_space, overloaded, invalid_option, state_machine_failed or io_error
/// for a status that is no success.
[[nodiscard]] Result<void> result_of(const rocksdb::Status& status);
/// Gives an io_error the code out_of_space. It is for writes that can be repeated later.
[[nodiscard]] Result<void> as_shortage(const Result<void>& outcome);

[[nodiscard]] inline bool has_filter(const rocksdb::ColumnFamilyOptions& family) {
  return family.compaction_filter != nullptr || family.compaction_filter_factory != nullptr;
}

/// The arguments of rocksdb::DB::Open().
struct Settings {
  /// `cache` is that of RocksDbOptions::pool. Errors: invalid_option.
  [[nodiscard]] static Result<Settings> make(const RocksDbOptions& options,
                                             const StateMachineHome& home,
                                             const std::shared_ptr<rocksdb::Cache>& cache);

  /// Adds the column families in `directory` that the application does not name, as after a
  /// rollback.
  [[nodiscard]] Result<void> add_stored_families(const std::string& directory);

  /// Returns the settings for a database that is only brought up to date, and closed again.
  [[nodiscard]] Settings for_staging() const;
  /// Returns those for a database that changes no file, because the disk has no free byte.
  [[nodiscard]] Settings for_full_disk() const;

  rocksdb::DBOptions database;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;  ///< the default one first
  std::size_t flush_bytes = 0;  ///< The database is flushed when its open memtables have more.
  /// The program's manager, if it has a limit. RocksDB does not get it, because it would flush.
  std::shared_ptr<rocksdb::WriteBufferManager> manager = {};
  /// They have only the names of unknown families' comparators, so those families must be empty.
  std::vector<std::shared_ptr<const rocksdb::Comparator>> stand_ins = {};
  std::shared_ptr<rocksdb::Env> overlay = {};        ///< only from for_full_disk()
  std::shared_ptr<rocksdb::Env> patient_files = {};  ///< only if a read may open a file
  std::size_t most_unflushed_bytes = 0;              ///< With more, a write waits for a flush.
  bool postpones_compactions = false;                ///< until OpenDatabase::start_compactions()
};

/// Checks that an existing database has not left its log behind. Errors: invalid_option.
[[nodiscard]] Result<void> check_has_own_log(const std::string& directory);

}  // namespace raftkit::rocks
