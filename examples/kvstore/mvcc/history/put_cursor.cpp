#include "mvcc/history/put_cursor.hpp"

#include <utility>

#include "mvcc/history/block_index.hpp"
#include "mvcc/records.hpp"

namespace kvstore::mvcc {

void PutCursor::seek(std::int64_t revision, std::uint32_t number) {
  if (!outcome_ || !view_.position().has_history_files()) return;
  const auto puts = block_.puts();
  if (count_ == 0 || revision < puts.front().revision() || revision > puts.back().revision()) {
    if (index_ == nullptr) {
      leveldb::ReadOptions options;
      options.snapshot = view_.snapshot();
      index_.reset(view_.database().db().NewIterator(options));
    }
    index_->Seek(block_key(revision));
    read();
  }
  at_ = 0;
  while (!at_end() && std::pair(now().revision(), now().number) < std::pair(revision, number))
    next();
}

void PutCursor::next() {
  if (++at_ < count_) return;
  index_->Next();
  read();
}

void PutCursor::read() {
  at_ = count_ = 0;
  if (!index_->status().ok()) outcome_ = view_.database().error(index_->status());
  if (!index_->Valid() || !view(index_->key()).starts_with(kBlockTable)) return;
  ++reads_;
  const ValueFiles& files = view_.history_files();
  const auto place = decode_block_place(files, view(index_->key()), view(index_->value()));
  outcome_ = place ? read_block(files, *place, block_) : place.error();
  if (outcome_) count_ = block_.puts().size();
}

}  // namespace kvstore::mvcc
