#include "mvcc/cursors.hpp"

#include <numeric>
#include <utility>

namespace kvstore::mvcc {

namespace {

leveldb::ReadOptions at(const leveldb::Snapshot* snapshot) {
  leveldb::ReadOptions options;
  options.snapshot = snapshot;
  return options;
}

/// Until it merges tables, LevelDB keeps each record that was written to a key, and Next() steps
/// through all of them. A seek costs a few dozen steps. It pays for a key that has had many puts,
/// and a large share of all puts since it was created.
bool is_often_overwritten(const VersionInfo& info) {
  constexpr std::int64_t kManyPuts = 64;
  constexpr std::int64_t kMostRevisionsPerPut = 512;
  return info.version >= kManyPuts &&
         (info.mod_revision - info.create_revision) / kMostRevisionsPerPut < info.version;
}

}  // namespace

PresentCursor::PresentCursor(Database& database,
                             const leveldb::Snapshot* snapshot,
                             const KeyRange& range)
    : database_(database), range_(range), iterator_(database.db().NewIterator(at(snapshot))) {
  iterator_->Seek(current_key(range.begin));
  read();
}

void PresentCursor::next() {
  if (is_often_overwritten(now_.info)) {
    iterator_->Seek(current_key(now_.key) + '\0');
  } else {
    iterator_->Next();
  }
  read();
}

void PresentCursor::read() {
  at_end_ = true;
  if (!iterator_->Valid()) {
    if (!iterator_->status().ok()) outcome_ = database_.error(iterator_->status(), range_.begin);
    return;
  }
  const std::string_view stored = view(iterator_->key());
  if (stored.empty() || stored[0] != kCurrentTable) return;
  const std::string_view key = key_of_current(stored);
  if (!range_.is_before_end(key)) return;
  const auto version = decode_version(view(iterator_->value()));
  if (!version) {
    outcome_ = database_.corruption("a key's record is damaged", key);
    return;
  }
  now_ = version->of(key);
  at_end_ = false;
}

PastCursor::PastCursor(const View& view, const KeyRange& range)
    : database_(view.database()),
      has_history_files_(view.position().has_history_files()),
      range_(range),
      iterator_(database_.db().NewIterator(at(view.snapshot()))) {
  iterator_->Seek(history_begin(range.begin));
  read();
}

void PastCursor::next() {
  if (written_at() != 0) iterator_->Next();  // Many keys have only one record.
  if (written_at() != 0) iterator_->Seek(history_after(view(iterator_->key())));
  read();
}

void PastCursor::read() {
  at_end_ = true;
  if (!iterator_->status().ok()) outcome_ = database_.error(iterator_->status(), range_.begin);
  if (!outcome_ || !iterator_->Valid() || iterator_->key()[0] != kHistoryTable) return;
  const std::string_view stored = view(iterator_->key());
  auto place = parse_history_key(stored);
  if (!place || place->main <= 0) {
    outcome_ = database_.corruption("a history record's key is damaged");
    return;
  }
  key_ = std::move(place->key);
  prefix_ = stored.substr(0, stored.size() - kNumberBytes);
  at_end_ = !range_.is_before_end(key_);
}

std::int64_t PastCursor::written_at() const {
  const std::string_view stored = iterator_->Valid() ? view(iterator_->key()) : "";
  const auto inverted =
      stored.starts_with(prefix_) ? decode_number(stored.substr(prefix_.size())) : std::nullopt;
  return inverted ? static_cast<std::int64_t>(~*inverted) : 0;
}

StoredVersion PastCursor::decode() {
  const auto version = decode_version(view(iterator_->value()));
  if (version && version->info.mod_revision == written_at()) return *version;
  outcome_ = database_.corruption("a history record is damaged", key_);
  return {};
}

// Every key's versions begin with the newest. The one to show is the newest that is old enough, if
// it was not yet superseded then.
std::optional<KeyValueView> PastCursor::find(std::int64_t revision) {
  constexpr int most_steps = 3;  // A seek is the shorter way past more records.
  VersionInfo later;
  int steps = 0;
  for (; written_at() > revision && steps < most_steps; ++steps, iterator_->Next())
    later = decode().info;
  const bool skips = written_at() > revision;
  if (skips) iterator_->Seek(history_key(key_, revision));
  if (written_at() != 0) {
    if (const StoredVersion version = decode(); version.superseded_by > revision)
      return version.of(key_);
  }
  if (has_history_files_ && skips && iterator_->status().ok())
    later = find_oldest_later(later, revision);
  if (!iterator_->status().ok()) outcome_ = database_.error(iterator_->status(), key_);
  if (!has_history_files_ || steps == 0 || later.create_revision > revision) return std::nullopt;
  return KeyValueView{key_, later, {}};
}

/// The iterator cannot step backwards, so this is a binary search.
VersionInfo PastCursor::find_oldest_later(VersionInfo later, std::int64_t revision) {
  for (std::int64_t none_up_to = revision; none_up_to + 1 < later.mod_revision;) {
    const std::int64_t middle = std::midpoint(none_up_to, later.mod_revision);
    iterator_->Seek(history_key(key_, middle));
    if (!iterator_->status().ok()) break;
    if (written_at() > revision) {
      later = decode().info;
    } else {
      none_up_to = middle;
    }
  }
  return later;
}

}  // namespace kvstore::mvcc
