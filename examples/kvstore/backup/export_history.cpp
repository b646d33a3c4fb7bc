// The sorter holds these records, with numbers as in mvcc/records.hpp:
//
//   REVISION 'a' KEY        -> the size of the value, and the StoredVersion without a large value
//   REVISION 'b' PLACE KEY  -> 'p' for a put, or 'd' for a deletion
//
// So the versions that a revision wrote come first, and its changes then give them their order.
#include "backup/export_history.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "mvcc/history/stored_changes.hpp"
#include "mvcc/records.hpp"

namespace kvstore::backup {

using mvcc::kNumberBytes;
using raftkit::Result;

namespace {

constexpr char kSortedVersion = 'a';
constexpr char kSortedChange = 'b';
constexpr std::string_view kSortedPut = "p";
constexpr std::string_view kSortedDeletion = "d";
/// Larger values are read when they are needed, and take no space in the sorter.
constexpr std::size_t kLongestSortedValue = 1024;
/// All keys of a large deletion have this number, so that they are sorted by key.
constexpr std::uint32_t kNumberOfLargeDeletion = std::numeric_limits<std::uint32_t>::max();

/// The position of a change in its revision. A section is a run of consecutive change numbers: see
/// mvcc::first_of_large_deletion().
struct ChangePlace {
  std::int64_t revision = 0;
  std::uint32_t section = 0;  ///< The first number of the section.
  std::uint32_t number = 0;
};

/// Copies the tables of a view into the sorter.
class HistoryCollector {
 public:
  HistoryCollector(const mvcc::View& view, RecordSorter& sorter, ExportProgress& progress)
      : view_(view), sorter_(sorter), progress_(progress) {
    for (const mvcc::Deletion& deletion : view.position().deletions)
      pending_sections_[{deletion.revision, deletion.next_change}] = deletion.next_change;
  }

  Result<void> collect() {
    Result<void> done = scan_changes();
    if (done) done = scan(mvcc::kCurrentTable, &HistoryCollector::take_version);
    if (done) done = scan(mvcc::kHistoryTable, &HistoryCollector::take_version);
    if (done) done = scan(mvcc::kBlockTable, &HistoryCollector::take_block);
    return done;
  }
  [[nodiscard]] const HistorySummary& summary() const { return summary_; }

 private:
  using Take = Result<void> (HistoryCollector::*)(std::string_view, std::string_view);

  Result<void> scan(char table, Take take) {
    const std::unique_ptr<leveldb::Iterator> records = view_.raw();
    for (records->Seek({&table, 1}); records->Valid(); records->Next()) {
      const std::string_view stored = mvcc::view(records->key());
      if (!stored.starts_with(table)) break;
      if (auto taken = (this->*take)(stored, mvcc::view(records->value())); !taken) return taken;
      if (auto advanced = progress_.advance(1); !advanced) return advanced;
    }
    if (!records->status().ok()) return view_.database().error(records->status());
    return {};
  }

  Result<void> scan_changes() {
    mvcc::StoredChanges changes(view_, std::max<std::int64_t>(view_.compacted(), 0));
    for (; !changes.at_end(); changes.next()) {
      const auto change = changes.change();
      if (!change) return change.error();
      if (auto taken = take_change(changes.revision(), changes.number(), *change); !taken)
        return taken;
      if (auto advanced = progress_.advance(1); !advanced) return advanced;
    }
    return changes.outcome();
  }

  Result<void> take_change(std::int64_t revision,
                           std::uint32_t number,
                           const mvcc::Change& change) {
    const bool is_same_section = revision == last_.revision && number == last_.number + 1;
    last_ = {revision, is_same_section ? last_.section : number, number};
    if (change.kind == mvcc::Change::Kind::put) return add_change(last_, change.key, kSortedPut);
    if (!mvcc::begins_large_deletion(last_.section))
      return add_change(last_, change.key, kSortedDeletion);
    // The keys that a pending deletion has yet to move belong to the section of those it has moved.
    if (const auto pending = pending_sections_.find({revision, number + 1});
        pending != pending_sections_.end())
      pending->second = last_.section;
    return add_change(
        {revision, last_.section, kNumberOfLargeDeletion}, change.key, kSortedDeletion);
  }

  Result<void> take_block(std::string_view stored, std::string_view bytes) {
    const auto records = view_.expand_block(stored, bytes);
    if (!records) return records.error();
    for (const auto& [key, record] : *records) {
      if (!mvcc::is_version_key(key)) continue;
      if (auto taken = take_version(key, record); !taken) return taken;
    }
    return {};
  }

  Result<void> take_version(std::string_view stored, std::string_view bytes) {
    const auto key = mvcc::key_of_version(stored);
    auto version = mvcc::decode_version(bytes);
    if (!key || !version) return view_.database().corruption("the record of a version is damaged");
    const mvcc::Deletion* deletion =
        stored.starts_with(mvcc::kCurrentTable)
            ? mvcc::find_deletion(view_.position().deletions, version->of(*key))
            : nullptr;
    if (deletion != nullptr && deletion->revision >= view_.compacted()) {
      const std::uint32_t section = pending_sections_[{deletion->revision, deletion->next_change}];
      const ChangePlace place = {deletion->revision, section, kNumberOfLargeDeletion};
      if (auto added = add_change(place, *key, kSortedDeletion); !added) return added;
    }
    const std::int64_t ended = deletion != nullptr ? deletion->revision : version->superseded_by;
    if (ended != 0 && ended <= view_.compacted()) return {};  // The compactor will remove it.
    const std::size_t value_bytes = version->of(*key).value_size();
    if (version->value.size() >= view_.database().values().options().separate_bytes)
      summary_.has_compressed_values = true;
    if (value_bytes > kLongestSortedValue) version->value = {};
    mvcc::encode(*version, value_);
    value_.insert(0, mvcc::encode_number(value_bytes));
    ++summary_.changes;
    begin_key(version->info.mod_revision, kSortedVersion);
    return sorter_.add(key_.append(*key), value_);
  }

  Result<void> add_change(const ChangePlace& place, std::string_view key, std::string_view kind) {
    if (kind == kSortedDeletion) ++summary_.changes;  // A put is counted with its version.
    begin_key(place.revision, kSortedChange);
    key_.append(mvcc::encode_number((std::uint64_t{place.section} << 32) | place.number));
    return sorter_.add(key_.append(key), kind);
  }

  void begin_key(std::int64_t revision, char kind) {
    key_.clear();
    key_.append(mvcc::encode_number(static_cast<std::uint64_t>(revision))).push_back(kind);
  }

  const mvcc::View& view_;
  RecordSorter& sorter_;
  ExportProgress& progress_;
  ChangePlace last_;
  HistorySummary summary_;
  /// The section of each pending deletion, by its revision and its next change number.
  std::map<std::pair<std::int64_t, std::uint32_t>, std::uint32_t> pending_sections_;
  std::string key_;
  std::string value_;
};

/// Joins the sorted changes with their versions. It holds the versions of one revision, which one
/// request has written.
class HistoryJoiner {
 public:
  HistoryJoiner(const mvcc::View& view, const ExportedChangeVisitor& visit)
      : view_(view), visit_(visit) {}

  Result<void> take(std::string_view sorted, std::string_view value) {
    const auto revision =
        static_cast<std::int64_t>(mvcc::decode_number(sorted.substr(0, kNumberBytes)).value_or(0));
    if (revision != revision_) {
      if (auto ended = end_revision(); !ended) return ended;
      revision_ = revision;
      sub_ = 0;
    }
    const std::string_view rest = sorted.substr(kNumberBytes + 1);
    if (sorted[kNumberBytes] == kSortedVersion) {
      if (revision_ < view_.compacted()) return show_put(rest, value);
      versions_.emplace(rest, value);
      return {};
    }
    const std::string_view key = rest.substr(kNumberBytes);
    if (value == kSortedDeletion) return visit_({revision_, sub_++, true, {key, {}, {}}});
    const auto found = versions_.find(key);
    // The compacted revision keeps the change of a put that the same transaction deleted again.
    if (found == versions_.end()) return is_compacted() ? Result<void>() : mismatch();
    auto shown = show_put(key, found->second);
    versions_.erase(found);
    return shown;
  }

  Result<void> end_revision() {
    if (!versions_.empty() && !is_compacted()) return mismatch();
    for (const auto& [key, value] : versions_) {
      if (auto shown = show_put(key, value); !shown) return shown;
    }
    versions_.clear();
    return {};
  }

 private:
  Result<void> show_put(std::string_view key, std::string_view value) {
    const auto value_bytes = mvcc::decode_number(value.substr(0, kNumberBytes));
    const auto version = mvcc::decode_version(value.substr(kNumberBytes));
    if (!value_bytes || !version) return mismatch();
    return visit_({revision_, sub_++, false, version->of(key), *value_bytes});
  }

  [[nodiscard]] bool is_compacted() const { return revision_ <= view_.compacted(); }
  [[nodiscard]] Result<void> mismatch() const {
    return view_.database().corruption("the changes of revision " + std::to_string(revision_) +
                                       " do not match the stored versions");
  }

  const mvcc::View& view_;
  const ExportedChangeVisitor& visit_;
  std::int64_t revision_ = 0;
  std::int64_t sub_ = 0;
  std::map<std::string, std::string, std::less<>> versions_;
};

}  // namespace

Result<HistorySummary> sort_history(const mvcc::View& view,
                                    RecordSorter& sorter,
                                    ExportProgress& progress) {
  progress.begin_phase("reading the store for a backup", "records", 0);
  HistoryCollector collector(view, sorter, progress);
  if (auto collected = collector.collect(); !collected) return collected.error();
  progress.begin_phase("sorting the history for a backup", "records", 0);
  if (auto finished = sorter.finish(); !finished) return finished.error();
  return collector.summary();
}

Result<void> for_each_change(const mvcc::View& view,
                             const RecordSorter& sorter,
                             const ExportedChangeVisitor& visit) {
  HistoryJoiner joiner(view, visit);
  const auto joined = sorter.for_each(
      [&](std::string_view sorted, std::string_view value) { return joiner.take(sorted, value); });
  return joined ? joiner.end_revision() : joined;
}

}  // namespace kvstore::backup
