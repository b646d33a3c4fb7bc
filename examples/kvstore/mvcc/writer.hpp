// Changes that are not in the database yet.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <leveldb/write_batch.h>

#include "mvcc/database.hpp"
#include "mvcc/event_collector.hpp"
#include "mvcc/history/block_index.hpp"
#include "mvcc/key_cache.hpp"
#include "mvcc/key_counts.hpp"
#include "mvcc/lease_records.hpp"
#include "mvcc/types.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// Collects the changes of any number of revisions, lets them be read, and writes them in one batch
/// with the index of the log entry they came from. Owner: one thread at a time.
class Writer {
 public:
  /// `key_counts` and `key_cache` are of this position. `step_bytes`: StoreOptions.
  Writer(std::shared_ptr<Database> database,
         const View::Position& position,
         std::shared_ptr<KeyCounts> key_counts,
         KeyCache& key_cache,
         std::size_t step_bytes);

  /// The revision of the last change.
  [[nodiscard]] std::int64_t revision() const { return position_.revision; }
  [[nodiscard]] std::int64_t compacted() const { return position_.compacted; }
  /// What a change made now belongs to: changes up to end_revision() share one.
  [[nodiscard]] std::int64_t next_revision() const { return position_.revision + 1; }
  /// The revision of what is read now.
  [[nodiscard]] std::int64_t read_revision() const {
    return has_changed() ? next_revision() : revision();
  }
  [[nodiscard]] bool has_changed() const { return sub_ > 0; }

  /// The present version of `key`. Errors: io_error · corrupt_data.
  [[nodiscard]] raftkit::Result<std::optional<KeyValue>> get(std::string_view key) const;
  /// The present versions in a range. Errors: as get().
  [[nodiscard]] raftkit::Result<void> scan(const KeyRange& range, const Visitor& visit) const;

  /// Reads a value that get() or scan() has left in its value file. Errors: as get() ·
  /// out_of_space.
  [[nodiscard]] raftkit::Result<void> read_value(std::string_view key,
                                                 const ValueRef& ref,
                                                 std::string& out) const;
  /// Does the same for a value that only a response needs. If the value is damaged, `out` gets as
  /// many arbitrary bytes, so that the command has the same effect as on the other members.
  [[nodiscard]] raftkit::Result<void> read_for_response(std::string_view key,
                                                        const ValueRef& ref,
                                                        std::string& out) const;
  /// Returns whether that has happened since the last call. The response must be dropped then.
  [[nodiscard]] bool take_has_spoiled_response() {
    return std::exchange(has_spoiled_response_, false);
  }

  /// What scan() shows in a range of more than one key, without showing it. Errors: as get().
  [[nodiscard]] raftkit::Result<Tally> count(const KeyRange& range) const;

  /// `previous` is what get() answers. They give the new version, or the old one's end, in this
  /// revision.
  void put(std::string_view key,
           const std::optional<KeyValue>& previous,
           std::string_view value,
           std::int64_t lease);
  void erase(const KeyValue& previous);
  /// Ends all versions that scan() shows in `range`, in no time and without holding them: they are
  /// moved to the history by and by. For more than step_bytes(). Errors: as get().
  [[nodiscard]] raftkit::Result<void> erase(const KeyRange& range);
  [[nodiscard]] std::size_t step_bytes() const { return step_bytes_; }

  /// Errors: as get().
  [[nodiscard]] raftkit::Result<std::optional<Lease>> lease(std::int64_t id) const;
  /// `previous` is what lease() answers; empty: it is new. A change of leases alone makes no
  /// revision, and is not taken back by rollback().
  void set_lease(const std::optional<Lease>& previous, const std::optional<Lease>& next);
  /// Ends the lease and all versions that hang on it, however many, in the order of their keys. Not
  /// while has_new_attached(). Errors: as get().
  [[nodiscard]] raftkit::Result<void> end_lease(const Lease& lease);
  /// Whether any key has changed since the last commit.
  [[nodiscard]] bool has_uncommitted_keys() const { return revision() != stored_revision_; }
  /// What was put since the last commit hangs on a lease.
  [[nodiscard]] bool has_new_attached() const { return has_new_attached_; }

  /// Whatever was changed since the last call is one revision.
  void end_revision();
  /// Whatever was changed since the last end_revision() was not.
  void rollback();

  /// Makes no revision, and is not taken back by rollback().
  void set_alarms(Alarms alarms);
  /// The same.
  void set_feature_level(const FeatureLevel& feature_level);
  /// The same.
  void set_policy(auth::PolicyPtr policy);

  /// What observers are told of the changes.
  [[nodiscard]] EventCollector& events() { return events_; }

  /// Versions that nobody sees at `revision` or later may go.
  void compact(std::int64_t revision);
  /// One step of moving what erase() of a range left, if it left something. Only before the first
  /// change after a commit. Errors: as get().
  [[nodiscard]] raftkit::Result<void> carry_out_deletion();
  /// Moves only the version at `key`, if a deletion has left one there, and returns whether it did.
  /// Only between revisions; commit() before `key` is used again. Errors: as get().
  [[nodiscard]] raftkit::Result<bool> carry_out_deletion_at(std::string_view key);
  /// One step of counting the keys of a store whose key counts are incomplete. Errors: as get().
  [[nodiscard]] raftkit::Result<void> count_more();

  /// Stores the value of `loaded` anew, in its record or in a value file, whichever is right now.
  /// Does nothing if that version has been compacted. Only in a writer that changes no keys.
  /// Errors: as get().
  [[nodiscard]] raftkit::Result<void> move_value(const KeyValueView& loaded);

  /// Takes the block out of the index, and moves what is not compacted of it into the tables. Only
  /// in a writer that changes no keys. Errors: as get().
  [[nodiscard]] raftkit::Result<void> remove_block(const BlockPlace& place);

  /// No record refers to a value file any more, so the next commit may lower the store's format.
  void leave_value_files() { uses_value_files_ = false; }
  /// Whether rollback() has left garbage in a value file since the last call.
  [[nodiscard]] bool take_has_wasted_values() { return std::exchange(has_wasted_values_, false); }

  /// Of the values that puts have replaced in this revision.
  [[nodiscard]] std::size_t replaced_bytes() const { return replaced_bytes_; }
  /// Of the versions that have ended since the last call, roughly.
  [[nodiscard]] std::size_t take_superseded_bytes() { return std::exchange(superseded_bytes_, 0); }
  /// What is held in memory until commit(), roughly.
  [[nodiscard]] std::size_t held_bytes() const { return batch_.ApproximateSize() + pending_bytes_; }

  /// Writes everything; a crash loses a suffix of the commits at most, and none that was synced.
  /// Errors: io_error · out_of_space; the writer must be given up.
  [[nodiscard]] raftkit::Result<void> commit(std::uint64_t applied);
  [[nodiscard]] const View::Position& position() const { return position_; }

 private:
  using Pending = KeyCache::Changes;
  /// What `pending_` held at a key before this revision touched it; no node: nothing.
  struct Undo {
    std::string key;
    Pending::node_type before;
    Tally change;
  };

  [[nodiscard]] bool is_ended(const KeyValueView& stored) const;
  void move_ended(std::string_view key);
  void append_ended(const KeyValueView& ended, leveldb::WriteBatch& batch);
  /// Returns where the value is, which is no file if it belongs into its record.
  [[nodiscard]] ValueRef maybe_separate(std::string_view value, ValueLog::Age age);
  void add_event(const KeyValueView& now, const KeyValue* previous);
  void store_deletions();
  void store_leases();
  void store_format();
  void update_key_cache();
  [[nodiscard]] raftkit::Result<void> erase_attached(std::int64_t lease);
  [[nodiscard]] raftkit::Result<void> scan_attached(
      std::int64_t lease, const std::function<bool(const Attached&)>& visit) const;
  void attach(const KeyValueView& version);
  static void detach(const KeyValueView& ended, leveldb::WriteBatch& batch);
  [[nodiscard]] raftkit::Result<void> carry_out_lease_deletion();
  [[nodiscard]] raftkit::Result<void> move_attached(const Attached& attached);
  [[nodiscard]] bool fits_into_block(const KeyValueView& version) const;
  void record_put(const KeyValue& next, const KeyValue* previous);
  void store_block();
  void store_history_totals();
  void leave_present(const KeyValue& previous);
  void supersede(const KeyValue& previous);
  void record_change(const struct Change& change);
  void set_pending(const std::string& key, std::optional<KeyValue> version, const Tally& change);
  [[nodiscard]] raftkit::Result<Tally> count_each(const KeyRange& range) const;
  [[nodiscard]] raftkit::Result<void> update_key_counts();

  std::shared_ptr<Database> database_;
  View::Position position_;
  std::shared_ptr<KeyCounts> key_counts_;  // with all changes up to now
  KeyCache& key_cache_;
  std::int64_t stored_revision_;  // of the database and of key_cache_
  std::size_t step_bytes_;
  bool has_stored_deletions_;  // the database names some
  mutable bool has_spoiled_response_ = false;
  raftkit::Result<void> outcome_;  // of what could not be reported when it happened
  std::uint32_t sub_ = 0;
  Pending pending_;
  std::size_t pending_bytes_ = 0;
  std::map<std::int64_t, std::optional<Lease>> pending_leases_;  // empty: ended
  bool has_new_attached_ = false;
  Tally written_;  // in this revision
  Tally ended_;    // in this revision
  std::size_t replaced_bytes_ = 0;
  std::size_t superseded_bytes_ = 0;
  bool uses_value_files_ = position_.format >= kFormatWithValueFiles;
  bool has_changed_blocks_ = false;
  BlockBuilder block_;
  bool has_wasted_values_ = false;
  std::int64_t separated_bytes_ = 0;  // in this revision
  leveldb::WriteBatch batch_;         // of the revisions that have ended
  leveldb::WriteBatch revision_;      // of the one that has not
  std::vector<Undo> undo_;
  std::optional<Deletions> undo_deletions_;  // if this revision has changed them
  EventCollector events_;
  KeyCounts::Buckets undo_tallies_;  // what range deletions took from the key counts
  std::string scratch_;
};

}  // namespace kvstore::mvcc
