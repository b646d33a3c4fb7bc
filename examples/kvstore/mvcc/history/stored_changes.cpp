#include "mvcc/history/stored_changes.hpp"

#include <algorithm>
#include <string_view>

namespace kvstore::mvcc {

using raftkit::Result;

StoredChanges::StoredChanges(const View& view, std::int64_t revision)
    : view_(view), table_(view.raw()), puts_(view) {
  seek(revision, 0);
}

void StoredChanges::seek(std::int64_t revision, std::uint32_t number) {
  table_->Seek(change_key(revision, number));
  puts_.seek(revision, number);
  choose();
}

// Both have the change if RecordedPut::is_in_tables().
void StoredChanges::next() {
  if (place_in_table() == place_) table_->Next();
  if (place_in_files() == place_) puts_.next();
  choose();
}

Result<void> StoredChanges::outcome() const {
  if (!table_->status().ok()) return view_.database().error(table_->status());
  return puts_.outcome();
}

Result<Change> StoredChanges::change() const {
  if (place_in_files() == place_) {
    const RecordedPut& put = puts_.now();
    return Change{Change::Kind::put, put.previous, put.now.key, &put};
  }
  const auto change = decode_change(view(table_->value()));
  if (!change) return view_.database().corruption("the record of a change is damaged");
  return *change;
}

StoredChanges::Place StoredChanges::place_in_table() const {
  const std::string_view key = table_->Valid() ? view(table_->key()) : "";
  const auto revision = main_of_change(key);
  if (!revision) return kEnd;
  return {*revision, decode_number(key.substr(1 + kNumberBytes)).value_or(0)};
}

StoredChanges::Place StoredChanges::place_in_files() const {
  return puts_.at_end() ? kEnd : Place(puts_.now().revision(), puts_.now().number);
}

void StoredChanges::choose() {
  const bool has_failed = !puts_.outcome() || (!table_->Valid() && !table_->status().ok());
  place_ = has_failed ? kEnd : std::min(place_in_table(), place_in_files());
}

}  // namespace kvstore::mvcc
