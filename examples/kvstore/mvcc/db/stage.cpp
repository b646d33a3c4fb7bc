#include "mvcc/db/stage.hpp"

#include <algorithm>

#include "raftkit/detail/endian.hpp"

#include "mvcc/db/slice.hpp"

namespace kvstore::mvcc {

Stage::Key::Key(std::string_view all) : bytes(all) {
  std::array<char, sizeof(head)> first = {};
  all.copy(first.data(), first.size());
  for (std::size_t part = 0; part < head.size(); ++part)
    head[part] = raftkit::load_big_endian<std::uint64_t>(first, part * sizeof(std::uint64_t));
}

/// Adds the records of one batch, with the mutex held.
class Stage::Adder final : public leveldb::WriteBatch::Handler {
 public:
  explicit Adder(Stage& stage) : stage_(stage), memory_(&stage.memory_) {}

  void Put(const leveldb::Slice& key, const leveldb::Slice& value) override {
    add(view(key), copy_of(view(value)));
  }
  void Delete(const leveldb::Slice& key) override { add(view(key), std::nullopt); }

  [[nodiscard]] std::size_t record_count() const { return record_count_; }

 private:
  void add(std::string_view key, std::optional<std::string_view> value) {
    // One search, though a key that is known is copied in vain.
    const Version*& newest = stage_.versions_[Key(copy_of(key))];
    newest = memory_.new_object<Version>(Version{batch_, value, newest});
    ++record_count_;
  }
  [[nodiscard]] std::string_view copy_of(std::string_view bytes) {
    char* const copy = memory_.allocate_object<char>(bytes.size());
    std::copy(bytes.begin(), bytes.end(), copy);
    return {copy, bytes.size()};
  }

  Stage& stage_;
  std::pmr::polymorphic_allocator<> memory_;
  std::uint64_t batch_ = stage_.last_batch_ + 1;
  std::size_t record_count_ = 0;
};

void Stage::add(const leveldb::WriteBatch& batch) {
  constexpr std::size_t node_bytes = 72;  // in the map
  const std::lock_guard lock(mutex_);
  Adder adder(*this);
  (void)batch.Iterate(&adder);  // fails only for a batch that was read from a file
  bytes_ += batch.ApproximateSize() + adder.record_count() * (node_bytes + sizeof(Version));
  ++last_batch_;
}

std::optional<Stage::Record> Stage::as_of(const Versions::value_type& versions,
                                          std::uint64_t last_batch) {
  for (const Version* each = versions.second; each != nullptr; each = each->older) {
    if (each->batch <= last_batch) return Record{versions.first.bytes, each->value};
  }
  return std::nullopt;
}

std::optional<Stage::Record> Stage::find(std::string_view key, std::uint64_t last_batch) const {
  const std::lock_guard lock(mutex_);
  const auto found = versions_.find(Key(key));
  return found == versions_.end() ? std::nullopt : as_of(*found, last_batch);
}

void Stage::copy_to(leveldb::WriteBatch& batch) const {
  Cursor cursor(*this, last_batch_);
  for (cursor.seek({}); cursor.record(); cursor.next()) {
    const auto& [key, value] = *cursor.record();
    value ? batch.Put(slice(key), slice(*value)) : batch.Delete(slice(key));
  }
}

void Stage::Cursor::seek(std::string_view key) {
  const std::lock_guard lock(stage_->mutex_);
  at_ = stage_->versions_.lower_bound(Key(key));
  settle();
}

void Stage::Cursor::next() {
  const std::lock_guard lock(stage_->mutex_);
  ++at_;
  settle();
}

/// Past the keys that only later batches have. With the mutex held.
void Stage::Cursor::settle() {
  for (record_.reset(); at_ != stage_->versions_.end(); ++at_) {
    record_ = as_of(*at_, last_);
    if (record_) return;
  }
}

}  // namespace kvstore::mvcc
