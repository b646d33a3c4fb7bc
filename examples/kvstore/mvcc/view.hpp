// The store as it was at one moment.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "auth/policy_ptr.hpp"
#include "mvcc/alarms.hpp"
#include "mvcc/database.hpp"
#include "mvcc/deletions.hpp"
#include "mvcc/feature_level.hpp"
#include "mvcc/history/quota_sums.hpp"
#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// Reads the value of `version` if it is in a value file. Errors: io_error · corrupt_data.
[[nodiscard]] raftkit::Result<void> load_value(const ValueFiles& files, KeyValue& version);

/// Everything up to revision(), undisturbed by what is written or compacted meanwhile. The versions
/// that it shows lack the values that are in values(). Immutable.
class View {
 public:
  /// Where the store stands, written with every batch.
  struct Position {
    std::uint64_t applied = 0;    ///< index of the last log entry that is included
    std::int64_t revision = 1;    ///< of the last change
    std::int64_t compacted = -1;  ///< the oldest revision that can be read; -1: never compacted
    Deletions deletions;          ///< that are not carried out yet
    std::int64_t lease_count = 0;
    std::uint64_t lease_sum = 0;  ///< of lease_hash() of each lease
    Alarms alarms = {};           ///< that are raised
    std::uint64_t format = 0;     ///< of the database, with every batch that needs another one
    FeatureLevel feature_level = {};
    auth::PolicyPtr policy = auth::initial_policy();  ///< users and roles; never null
    std::uint64_t history_bytes = 0;                  ///< the sum of BlockPlace::counted_bytes
    std::uint32_t newest_history_file = 0;            ///< that has a block
    QuotaSums sums = {};

    [[nodiscard]] bool has_history_files() const { return history_bytes > 0; }
    /// A cluster below this level comes from 0.2.0, or an old log holds it there.
    [[nodiscard]] bool allows_value_files() const {
      return feature_level.level >= kFirstGuardedLevel;
    }
    /// The lowest format that says all there is, once the deletions are carried out and all values
    /// are in their records.
    [[nodiscard]] std::uint64_t format_without_deletions() const {
      if (feature_level.level >= kFirstGuardedLevel) return kFormatWithLevel;
      if (!alarms.empty()) return kFormatWithAlarms;
      return lease_count > 0 ? kFormatWithLeases : kFormat;
    }
  };

  /// The database as it is now.
  View(std::shared_ptr<Database> database, const Position& position);
  View(const View&) = delete;
  View& operator=(const View&) = delete;
  ~View();  // gives LevelDB's snapshot back

  /// No other view of the process has this number.
  [[nodiscard]] std::uint64_t serial() const { return serial_; }
  [[nodiscard]] const Position& position() const { return position_; }
  [[nodiscard]] std::int64_t revision() const { return position_.revision; }
  [[nodiscard]] std::int64_t compacted() const { return position_.compacted; }

  /// What `key` was at `revision`, in [compacted(), revision()]. Errors: io_error · corrupt_data.
  [[nodiscard]] raftkit::Result<std::optional<KeyValue>> get(std::string_view key,
                                                             std::int64_t revision) const;
  /// The version of `key` that was written in `mod_revision`, also if it has ended since; empty if
  /// it is compacted. Errors: as get().
  [[nodiscard]] raftkit::Result<std::optional<KeyValue>> version(std::string_view key,
                                                                 std::int64_t mod_revision) const;
  /// Shows what the keys in `range` were at `revision`, in order. Errors: as get().
  [[nodiscard]] raftkit::Result<void> scan(const KeyRange& range,
                                           std::int64_t revision,
                                           const Visitor& visit,
                                           const Pace& pace = {}) const;
  /// How many keys scan() would show. Costs little while `revision` is the newest, or not much
  /// older.
  [[nodiscard]] raftkit::Result<std::int64_t> count(const KeyRange& range,
                                                    std::int64_t revision,
                                                    const Pace& pace = {}) const;
  /// Shows every record of the database as it is stored: for a copy of it.
  [[nodiscard]] std::unique_ptr<leveldb::Iterator> raw() const;
  /// For a record of raw() in the index of the history files: the records that its block stands
  /// for. Errors: as get().
  [[nodiscard]] raftkit::Result<Records> expand_block(std::string_view key,
                                                      std::string_view record) const;
  /// The size of the store on the disk without its garbage, roughly. Each version counts once.
  [[nodiscard]] std::uint64_t used_bytes() const;
  /// For reads of the database as it was.
  [[nodiscard]] const leveldb::Snapshot* snapshot() const { return snapshot_; }

  /// The files that the versions of this view refer to.
  [[nodiscard]] const ValueFiles& values() const { return *values_; }
  [[nodiscard]] const ValueFiles& history_files() const { return *history_files_; }

  [[nodiscard]] Database& database() const { return *database_; }
  [[nodiscard]] const std::shared_ptr<Database>& database_handle() const { return database_; }

 private:
  /// Whether what stands in the table of present versions was there at `revision`.
  [[nodiscard]] bool was_present(const KeyValueView& stored, std::int64_t revision) const;
  [[nodiscard]] raftkit::Result<void> scan_present(const KeyRange& range,
                                                   const Visitor& visit,
                                                   const Pace& pace) const;
  /// Shows each key that existed at `revision`, perhaps in a later version. With Need::versions,
  /// that is so only if a history file has the right one.
  enum class Need : std::uint8_t { keys, versions };
  [[nodiscard]] raftkit::Result<void> scan_past(const KeyRange& range,
                                                std::int64_t revision,
                                                Need need,
                                                const Visitor& visit,
                                                const Pace& pace) const;

  [[nodiscard]] raftkit::Result<std::int64_t> count_present(const KeyRange& range,
                                                            const Pace& pace) const;
  /// `keys` is the number that the range has now.
  [[nodiscard]] raftkit::Result<std::int64_t> count_past(const KeyRange& range,
                                                         std::int64_t revision,
                                                         std::int64_t keys,
                                                         const Pace& pace) const;
  [[nodiscard]] raftkit::Result<std::int64_t> count_each(const KeyRange& range,
                                                         std::int64_t revision,
                                                         const Pace& pace) const;

  std::shared_ptr<Database> database_;
  Position position_;
  std::uint64_t serial_;
  const leveldb::Snapshot* snapshot_;
  std::shared_ptr<const ValueFiles> values_;
  std::shared_ptr<const ValueFiles> history_files_;
};

}  // namespace kvstore::mvcc
