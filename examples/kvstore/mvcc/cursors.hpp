// Walks over the tables of keys.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <leveldb/iterator.h>

#include "mvcc/database.hpp"
#include "mvcc/records.hpp"
#include "mvcc/types.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// The present versions of the keys in a range. What it shows is valid until next().
class PresentCursor {
 public:
  /// `range` must outlive it. Errors appear in error(), and end the walk.
  PresentCursor(Database& database, const leveldb::Snapshot* snapshot, const KeyRange& range);

  [[nodiscard]] bool at_end() const { return at_end_; }
  [[nodiscard]] const KeyValueView& now() const { return now_; }
  void next();
  [[nodiscard]] raftkit::Result<void> outcome() const { return outcome_; }

 private:
  void read();

  Database& database_;
  const KeyRange& range_;
  std::unique_ptr<leveldb::Iterator> iterator_;
  KeyValueView now_;
  bool at_end_ = false;
  raftkit::Result<void> outcome_;
};

/// The keys in a range that have records in the table of superseded versions. It stops at each of
/// them, so a walk that ends early has read nothing beyond its last key.
class PastCursor {
 public:
  PastCursor(const View& view, const KeyRange& range);

  [[nodiscard]] bool at_end() const { return at_end_; }
  [[nodiscard]] const std::string& key() const { return key_; }
  /// Returns the version of key() at `revision`, valid until next(). If a history file has that, it
  /// returns the next later one in the table, if there is one, and without its value. Call it at
  /// most once for a key.
  [[nodiscard]] std::optional<KeyValueView> find(std::int64_t revision);
  void next();
  [[nodiscard]] const raftkit::Result<void>& outcome() const { return outcome_; }

 private:
  void read();
  /// The mod_revision of the record at the iterator, or 0 if it does not belong to key_.
  [[nodiscard]] std::int64_t written_at() const;
  [[nodiscard]] StoredVersion decode();
  [[nodiscard]] VersionInfo find_oldest_later(VersionInfo later, std::int64_t revision);

  Database& database_;
  bool has_history_files_;
  const KeyRange& range_;
  std::unique_ptr<leveldb::Iterator> iterator_;
  std::string key_;
  std::string prefix_;  // of the records of key_
  bool at_end_ = false;
  raftkit::Result<void> outcome_;
};

}  // namespace kvstore::mvcc
