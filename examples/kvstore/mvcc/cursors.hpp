// Walks over the tables of keys.
#pragma once

#include <memory>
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

/// The versions in the table of superseded versions that were present at a revision. For a key
/// whose version is in a history file, it shows the next later one in that table, if there is one,
/// and without its value. What it shows is valid until next().
class PastCursor {
 public:
  PastCursor(const View& view, const KeyRange& range, std::int64_t revision, Pace pace = {});

  [[nodiscard]] bool at_end() const { return at_end_; }
  [[nodiscard]] const KeyValueView& now() const { return now_; }
  void next();
  [[nodiscard]] const raftkit::Result<void>& outcome() const { return outcome_; }

 private:
  void read();
  /// The mod_revision of the record at the iterator, or 0 if it does not belong to key_.
  [[nodiscard]] std::int64_t written_at() const;
  [[nodiscard]] StoredVersion decode();
  [[nodiscard]] bool find_version();
  [[nodiscard]] VersionInfo find_oldest_later(VersionInfo later);
  void leave_key();

  Database& database_;
  bool has_history_files_;
  const KeyRange& range_;
  std::int64_t revision_;
  Pace pace_;
  std::unique_ptr<leveldb::Iterator> iterator_;
  std::string key_;
  std::string prefix_;  // of the records of key_
  KeyValueView now_;
  bool at_end_ = false;
  raftkit::Result<void> outcome_;
};

}  // namespace kvstore::mvcc
