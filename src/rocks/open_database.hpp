// An open RocksDB database with raftkit's own column family.
#pragma once

#include <memory>
#include <string>

#include "raftkit/rocksdb.hpp"
#include "raftkit/stored_sessions.hpp"

namespace raftkit::rocks {

inline constexpr const char* kOwnFamily = "raftkit";
/// The keys of the sessions sort after all others in that family.
inline constexpr const char* kSessionPrefix = "s";
inline constexpr const char* kAfterSessions = "t";

/// Returns `damaged`, out_of_space, invalid_option or io_error for a status that is no success.
[[nodiscard]] Result<void> result_of(const rocksdb::Status& status);

/// Thread-safe, as RocksDB is.
class OpenDatabase : public RocksDbStateMachine::Database {
 public:
  /// Opens the database with all column families that it has, also those that `options` do not
  /// name, as after a rollback.
  [[nodiscard]] static Result<std::shared_ptr<OpenDatabase>> open(
      std::shared_ptr<const std::string> directory, const RocksDbOptions& options);

  OpenDatabase() = default;
  OpenDatabase(const OpenDatabase&) = delete;
  OpenDatabase(OpenDatabase&&) = delete;
  OpenDatabase& operator=(const OpenDatabase&) = delete;
  OpenDatabase& operator=(OpenDatabase&&) = delete;
  ~OpenDatabase();

  [[nodiscard]] Result<Index> applied() const;
  [[nodiscard]] Result<void> load(Index applied, StoredSessions& sessions) const;
  /// Writes `batch` atomically with the index and the records. It is durable after flush().
  [[nodiscard]] Result<void> write(rocksdb::WriteBatch& batch,
                                   Index applied,
                                   const SessionRecords& records = {}) const;
  [[nodiscard]] Result<void> flush() const;

 private:
  std::shared_ptr<const std::string> directory_;
  std::unique_ptr<rocksdb::DB> owned_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  rocksdb::ColumnFamilyHandle* own_ = nullptr;
};

}  // namespace raftkit::rocks
