// An open RocksDB database with raftkit's own column family.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <unordered_map>

#include "base/interface.hpp"
#include "rocks/filters.hpp"
#include "rocks/settings.hpp"

namespace raftkit::rocks {

/// Thread-safe, as RocksDB is.
class OpenDatabase : public RocksDbStateMachine::Database {
 public:
  /// RocksDB makes these calls on any thread. They must not call the database.
  class Observer : public base::Interface {
   public:
    /// The memtables take no more writes, and wait for their flush.
    virtual void on_sealed() = 0;
    virtual void on_flushed() = 0;
    /// The database takes no more writes, and has to be opened again.
    virtual void on_failed(const Error& error) = 0;
  };

  [[nodiscard]] static Result<std::shared_ptr<OpenDatabase>> open(
      std::shared_ptr<const std::string> directory, Settings settings);

  OpenDatabase() = default;
  OpenDatabase(const OpenDatabase&) = delete;
  OpenDatabase(OpenDatabase&&) = delete;
  OpenDatabase& operator=(const OpenDatabase&) = delete;
  OpenDatabase& operator=(OpenDatabase&&) = delete;
  ~OpenDatabase();

  [[nodiscard]] Result<void> start_compactions() const;
  void maybe_adjust_levels() const;
  /// If this fails, the database has failed.
  [[nodiscard]] Result<void> set_options(
      rocksdb::ColumnFamilyHandle* family,
      const std::unordered_map<std::string, std::string>& options) const;
  /// Waits until no job changes a file. Afterwards the database only serves reads.
  void abandon() const;
  /// Notes that another database has taken its place, so that its files go with it.
  void retire();
  /// Waits for a running call of the previous observer. `observer` may be null.
  void set_observer(Observer* observer) const;

  [[nodiscard]] const std::string& directory() const { return *directory_; }
  [[nodiscard]] Filters& filters() const { return *filters_; }
  [[nodiscard]] bool has_failed_compaction() const;
  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] rocksdb::ColumnFamilyHandle* own() const { return own_; }
  [[nodiscard]] std::uint64_t sum_of(const std::string& property) const;

  /// Writes `batch` atomically. It is durable after a flush.
  [[nodiscard]] Result<void> write(rocksdb::WriteBatch& batch) const;
  /// Seals the memtables, which RocksDB's threads then flush.
  [[nodiscard]] Result<void> seal() const;
  [[nodiscard]] Result<void> flush() const;
  /// Links the files into `path`, without a flush.
  [[nodiscard]] Result<void> checkpoint(const std::string& path) const;

 private:
  class Listener;

  [[nodiscard]] Result<void> check_stand_ins() const;
  [[nodiscard]] bool postpones(const rocksdb::ColumnFamilyOptions& family) const {
    return !family.disable_auto_compactions && settings_.postpones_compactions;
  }

  std::shared_ptr<const std::string> directory_;
  Settings settings_;
  std::shared_ptr<Filters> filters_ = std::make_shared<Filters>();
  std::shared_ptr<Listener> listener_;
  std::unique_ptr<rocksdb::DB> owned_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  rocksdb::ColumnFamilyHandle* own_ = nullptr;
  bool is_retired_ = false;
};

}  // namespace raftkit::rocks
