#include "mvcc/db/staged_snapshot.hpp"

#include <optional>
#include <vector>

#include "mvcc/db/slice.hpp"

namespace kvstore::mvcc {

namespace {

class StagedIterator final : public leveldb::Iterator {
 public:
  /// `staged`: the newest first.
  StagedIterator(std::shared_ptr<const Layers> layers,
                 std::vector<Stage::Cursor> staged,
                 std::unique_ptr<leveldb::Iterator> stored)
      : layers_(std::move(layers)), staged_(std::move(staged)), stored_(std::move(stored)) {}

  [[nodiscard]] bool Valid() const override { return record_.has_value(); }
  [[nodiscard]] leveldb::Slice key() const override { return slice(record_->key); }
  [[nodiscard]] leveldb::Slice value() const override { return slice(*record_->value); }
  [[nodiscard]] leveldb::Status status() const override {
    return is_misused_ ? leveldb::Status::NotSupported("reverse iteration") : stored_->status();
  }

  void SeekToFirst() override { Seek({}); }
  void Seek(const leveldb::Slice& target) override {
    for (Stage::Cursor& cursor : staged_)
      cursor.seek(view(target));
    stored_->Seek(target);
    settle();
  }
  void Next() override {
    pass(record_->key);
    settle();
  }
  void SeekToLast() override { Prev(); }
  void Prev() override {
    is_misused_ = true;
    record_.reset();
  }

 private:
  /// Past the keys that a stage has deleted.
  void settle() {
    for (record_ = least(); record_ && !record_->value; record_ = least())
      pass(record_->key);
  }

  /// The first key of all layers, as the newest of them has it.
  [[nodiscard]] std::optional<Stage::Record> least() const {
    std::optional<Stage::Record> found;
    for (const Stage::Cursor& cursor : staged_) {
      const auto& record = cursor.record();
      if (record && (!found || record->key < found->key)) found = record;
    }
    // After an error the stages alone would be a range with a hole in it.
    if (!stored_->Valid()) return stored_->status().ok() ? found : std::nullopt;
    const std::string_view key = view(stored_->key());
    return found && found->key <= key ? found : Stage::Record{key, view(stored_->value())};
  }

  void pass(std::string_view key) {
    for (Stage::Cursor& cursor : staged_) {
      if (cursor.record() && cursor.record()->key == key) cursor.next();
    }
    // Last: `key` may lie in its memory.
    if (stored_->Valid() && view(stored_->key()) == key) stored_->Next();
  }

  std::shared_ptr<const Layers> layers_;  // keeps the stages
  std::vector<Stage::Cursor> staged_;
  std::unique_ptr<leveldb::Iterator> stored_;
  std::optional<Stage::Record> record_;
  bool is_misused_ = false;
};

}  // namespace

leveldb::Status StagedSnapshot::get(leveldb::ReadOptions options,
                                    const leveldb::Slice& key,
                                    std::string* value) const {
  auto staged = layers_->open->find(view(key), last_batch_);
  if (const auto& closed = layers_->closed; !staged && closed != nullptr)
    staged = closed->find(view(key), closed->last_batch());
  if (!staged) {
    options.snapshot = layers_->stored.get();
    return db_->Get(options, key, value);
  }
  if (!staged->value) return leveldb::Status::NotFound({});
  value->assign(*staged->value);
  return leveldb::Status::OK();
}

std::unique_ptr<leveldb::Iterator> StagedSnapshot::walk(leveldb::ReadOptions options) const {
  std::vector<Stage::Cursor> staged;
  if (last_batch_ > 0) staged.emplace_back(*layers_->open, last_batch_);
  if (const auto& closed = layers_->closed) staged.emplace_back(*closed, closed->last_batch());
  options.snapshot = layers_->stored.get();
  std::unique_ptr<leveldb::Iterator> stored(db_->NewIterator(options));
  return std::make_unique<StagedIterator>(layers_, std::move(staged), std::move(stored));
}

}  // namespace kvstore::mvcc
