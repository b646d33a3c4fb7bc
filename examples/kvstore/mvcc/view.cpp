#include "mvcc/view.hpp"

#include <algorithm>
#include <atomic>

#include "mvcc/cursors.hpp"
#include "mvcc/history/block_index.hpp"
#include "mvcc/history/earlier_versions.hpp"
#include "mvcc/history/stored_changes.hpp"
#include "mvcc/key_counts.hpp"
#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

namespace {

std::uint64_t next_serial() {
  static std::atomic<std::uint64_t> last = 0;
  return ++last;
}

}  // namespace

Result<void> load_value(const ValueFiles& files, KeyValue& version) {
  return version.view().is_loaded() ? Result<void>()
                                    : files.read(version.key, version.ref, version.value);
}

View::View(std::shared_ptr<Database> database, const Position& position)
    : database_(std::move(database)),
      position_(position),
      serial_(next_serial()),
      snapshot_(database_->db().GetSnapshot()),
      values_(database_->values().files()),
      history_files_(database_->history_files().files()) {}

View::~View() {
  database_->db().ReleaseSnapshot(snapshot_);
}

bool View::was_present(const KeyValueView& stored, std::int64_t revision) const {
  if (stored.info.mod_revision > revision) return false;
  const Deletion* deletion = find_deletion(position_.deletions, stored);
  return deletion == nullptr || deletion->revision > revision;
}

Result<std::optional<KeyValue>> View::get(std::string_view key, std::int64_t revision) const {
  const auto present = database_->get(current_key(key), snapshot_);
  if (!present) return present.error();
  std::optional<KeyValue> found;
  std::optional<KeyValueView> nearest;
  if (*present) {
    const auto version = decode_version(**present);
    if (!version) return database_->corruption("a key's record is damaged", key);
    const KeyValueView stored = version->of(key);
    if (was_present(stored, revision)) found.emplace(stored);
    if (version->info.mod_revision <= revision) return found;
    if (version->info.create_revision <= revision) nearest = stored;
  }
  if (revision >= position_.revision) return found;
  const KeyRange only = KeyRange::only(key);
  PastCursor past(*this, only);
  if (const auto superseded = past.at_end() ? std::nullopt : past.find(revision))
    nearest = superseded;
  if (!past.outcome()) return past.outcome().error();
  const Pace no_pace;
  EarlierVersions earlier(*this, only, no_pace, revision);
  if (nearest && nearest->info.mod_revision > revision) nearest = earlier.find(*nearest);
  if (!earlier.outcome()) return earlier.outcome().error();
  if (nearest) found.emplace(*nearest);
  return found;
}

Result<std::optional<KeyValue>> View::version(std::string_view key,
                                              std::int64_t mod_revision) const {
  for (const std::string& place : {history_key(key, mod_revision), current_key(key)}) {
    const auto stored = database_->get(place, snapshot_);
    if (!stored) return stored.error();
    if (!*stored) continue;
    const auto found = decode_version(**stored);
    if (!found) return database_->corruption("the record of a version is damaged");
    if (found->info.mod_revision != mod_revision) continue;
    return std::optional<KeyValue>(found->of(key));
  }
  if (!position_.has_history_files()) return std::optional<KeyValue>();
  auto found = get(key, mod_revision);
  if (found && *found && (*found)->info.mod_revision != mod_revision) found->reset();
  return found;
}

Result<void> View::scan(const KeyRange& range,
                        std::int64_t revision,
                        const Visitor& visit,
                        const Pace& pace) const {
  EarlierVersions earlier(*this, range, pace, revision);
  const auto show = [&](const KeyValueView& nearest) {
    if (nearest.info.mod_revision <= revision) return visit(nearest);
    const auto version = earlier.find(nearest);
    return version ? visit(*version) : earlier.outcome().has_value();
  };
  auto scanned = revision >= position_.revision
                     ? scan_present(range, visit, pace)
                     : scan_past(range, revision, Need::versions, show, pace);
  return scanned ? earlier.outcome() : scanned;
}

Result<void> View::scan_present(const KeyRange& range,
                                const Visitor& visit,
                                const Pace& pace) const {
  PresentCursor cursor(*database_, snapshot_, range);
  for (; !cursor.at_end(); cursor.next()) {
    if (pace) pace();
    if (was_present(cursor.now(), position_.revision) && !visit(cursor.now())) break;
  }
  return cursor.outcome();
}

// What was present at an old revision is either still present or in the history, never in both. If
// a history file has it, the way there begins at the key's next version that a table has.
Result<void> View::scan_past(const KeyRange& range,
                             std::int64_t revision,
                             Need need,
                             const Visitor& visit,
                             const Pace& pace) const {
  PresentCursor present(*database_, snapshot_, range);
  PastCursor past(*this, range);
  while ((!present.at_end() || !past.at_end()) && present.outcome() && past.outcome()) {
    if (pace) pace();
    const int order = past.at_end()      ? -1
                      : present.at_end() ? 1
                                         : present.now().key.compare(past.key());
    std::optional<KeyValueView> nearest;
    if (order <= 0 && present.now().info.create_revision <= revision) nearest = present.now();
    if (nearest && nearest->info.mod_revision <= revision) {
      if (!was_present(*nearest, revision)) nearest.reset();
    } else if (order >= 0 && (!nearest || need == Need::versions)) {
      if (const auto superseded = past.find(revision)) nearest = superseded;
    }
    if (!past.outcome() || (nearest && !visit(*nearest))) break;
    if (order <= 0) present.next();
    if (order >= 0) past.next();
  }
  return present.outcome() ? past.outcome() : present.outcome();
}

Result<std::int64_t> View::count(const KeyRange& range,
                                 std::int64_t revision,
                                 const Pace& pace) const {
  if (range.is_single) return count_each(range, revision, pace);
  auto keys = count_present(range, pace);
  if (!keys || revision >= position_.revision) return keys;
  const auto known = database_->recent_counts().find(range, revision);
  const KeyRange before = {known ? known->begin : range.begin, range.begin};
  const auto keys_before = known ? count_present(before, pace) : keys;
  if (!keys_before) return keys_before;
  const bool subtracts = *keys_before < *keys;
  keys = count_past(subtracts ? before : range, revision, std::min(*keys_before, *keys), pace);
  if (keys && known && subtracts) *keys = known->keys - *keys;
  if (keys) database_->recent_counts().add(range, revision, *keys);
  return keys;
}

Result<std::int64_t> View::count_past(const KeyRange& range,
                                      std::int64_t revision,
                                      std::int64_t keys,
                                      const Pace& pace) const {
  const std::int64_t age = position_.revision - revision;
  // Every revision has a change at least, and those of deletions that are not carried out yet are
  // not recorded.
  if (keys < age || !position_.deletions.empty()) return count_each(range, revision, pace);
  StoredChanges changes(*this, revision + 1);
  for (std::int64_t left = 2 * keys; !changes.at_end(); changes.next()) {
    if (--left < 0) return count_each(range, revision, pace);  // These revisions are large.
    if (pace) pace();
    const auto change = changes.change();
    if (!change) return change.error();
    if (!range.contains(change->key)) continue;
    // Backwards: what it made is not there yet, what it ended still is.
    if (change->kind == Change::Kind::put) --keys;
    if (change->previous != 0) ++keys;
  }
  if (auto outcome = changes.outcome(); !outcome) return outcome.error();
  return keys;
}

Result<std::int64_t> View::count_each(const KeyRange& range,
                                      std::int64_t revision,
                                      const Pace& pace) const {
  std::int64_t keys = 0;
  const auto count = [&](const KeyValueView&) { return ++keys > 0; };
  const auto scanned = revision >= position_.revision
                           ? scan_present(range, count, pace)
                           : scan_past(range, revision, Need::keys, count, pace);
  if (!scanned) return scanned.error();
  return keys;
}

Result<std::int64_t> View::count_present(const KeyRange& range, const Pace& pace) const {
  RangeCount count(range);
  const auto is_counted = has_key_counts(*database_, snapshot_, position_.revision);
  if (!is_counted) return is_counted.error();
  if (*is_counted) {
    const std::unique_ptr<leveldb::Iterator> buckets(raw());
    for (buckets->Seek(tally_key(range.begin)); buckets->Valid(); buckets->Next()) {
      if (pace) pace();
      const std::string_view key = mvcc::view(buckets->key());
      if (key.empty() || key[0] != kTallyTable) break;
      const auto tally = decode_tally(mvcc::view(buckets->value()));
      if (!tally) return database_->corruption("a key count record is damaged");
      if (!count.add(key.substr(1), *tally)) break;
    }
    if (!buckets->status().ok()) return database_->error(buckets->status());
  }
  std::int64_t keys = count.whole().keys;
  for (const KeyRange& rest : count.rest()) {
    const auto counted = count_each(rest, position_.revision, pace);
    if (!counted) return counted;
    keys += *counted;
  }
  return keys;
}

std::unique_ptr<leveldb::Iterator> View::raw() const {
  leveldb::ReadOptions options;
  options.snapshot = snapshot_;
  options.fill_cache = false;
  return std::unique_ptr<leveldb::Iterator>(database_->db().NewIterator(options));
}

Result<Records> View::expand_block(std::string_view key, std::string_view record) const {
  const auto place = decode_block_place(*history_files_, key, record);
  return place ? records_of_block(*history_files_, *place, compacted()) : place.error();
}

std::uint64_t View::used_bytes() const {
  return database_->used_bytes() + database_->values().live_bytes() + position_.history_bytes;
}

}  // namespace kvstore::mvcc
