// The part of Writer that records what a put replaces, in a history file or in the tables.
#include <algorithm>
#include <utility>

#include "mvcc/history/block_index.hpp"
#include "mvcc/records.hpp"
#include "mvcc/writer.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

bool Writer::fits_into_block(const KeyValueView& version) const {
  // The garbage collector moves large values, so only a table can refer to one.
  const std::size_t large = database_->values().options().separate_bytes;
  return version.key.size() < kMaxRecordedBytes &&
         version.value_size() < std::min(large, kMaxRecordedBytes) && !version.ref.is_set();
}

void Writer::record_put(const KeyValue& next, const KeyValue* previous) {
  RecordedPut put = {sub_, next.view(), previous != nullptr ? previous->info.mod_revision : 0, {}};
  const bool is_recorded =
      position_.allows_value_files() && block_.has_room() && fits_into_block(put.now);
  if (is_recorded && previous != nullptr && fits_into_block(previous->view()) &&
      put.previous != put.revision() &&
      previous->info.version % database_->history_options().versions_per_anchor != 0)
    put.replaced = previous->view();
  if (is_recorded) block_.add(put);
  if (is_recorded && !put.is_in_tables()) {
    ++sub_;
    if (previous != nullptr) leave_present(*previous);
    return;
  }
  if (previous != nullptr) supersede(*previous);
  record_change({Change::Kind::put, put.previous, next.key});
}

void Writer::store_block() {
  if (block_.ended_bytes() == 0) return;
  const BlockBuilder::Built block = block_.build();
  const auto ref = database_->history_files().append(block.bytes, ValueLog::Age::fresh);
  if (!ref) {
    outcome_ = ref.error();
    return;
  }
  // Most values are in two blocks, and would be in the tables once.
  const BlockPlace place = {block.last_revision, *ref, 1 + block.bytes.size() / 2};
  batch_.Put(block_key(block.last_revision), encode(place));
  position_.history_bytes += place.counted_bytes;
  position_.newest_history_file = ref->file;
  has_changed_blocks_ = true;
}

Result<void> Writer::remove_block(const BlockPlace& place) {
  const auto records =
      records_of_block(*database_->history_files().files(), place, position_.compacted);
  if (!records) return records.error();
  for (const auto& [key, value] : *records) {
    batch_.Put(key, value);
    superseded_bytes_ += key.size() + value.size();
  }
  batch_.Delete(block_key(place.last_revision));
  position_.history_bytes -= place.counted_bytes;
  has_changed_blocks_ = true;
  return {};
}

/// An older release must not find the record, because it would copy it into its snapshots.
void Writer::store_history_totals() {
  if (!std::exchange(has_changed_blocks_, false)) return;
  if (position_.has_history_files()) {
    batch_.Put(
        slice(kHistoryTotalsKey),
        encode_number(position_.history_bytes) + encode_number(position_.newest_history_file));
  } else {
    batch_.Delete(slice(kHistoryTotalsKey));
  }
}

}  // namespace kvstore::mvcc
