#include "mvcc/db/verified_db.hpp"

#include <cstdint>
#include <string>
#include <utility>

#include <leveldb/iterator.h>
#include <leveldb/write_batch.h>

namespace kvstore::mvcc {

namespace {

using leveldb::Slice;
using leveldb::Status;

leveldb::ReadOptions verified(leveldb::ReadOptions options) {
  options.verify_checksums = true;
  return options;
}

class VerifiedIterator final : public leveldb::Iterator {
 public:
  explicit VerifiedIterator(std::unique_ptr<leveldb::Iterator> inner) : inner_(std::move(inner)) {}

  [[nodiscard]] bool Valid() const override { return is_valid_; }
  [[nodiscard]] Slice key() const override { return inner_->key(); }
  [[nodiscard]] Slice value() const override { return inner_->value(); }
  [[nodiscard]] Status status() const override { return inner_->status(); }

  void SeekToFirst() override {
    inner_->SeekToFirst();
    judge();
  }
  void SeekToLast() override {
    inner_->SeekToLast();
    judge();
  }
  void Seek(const Slice& target) override {
    inner_->Seek(target);
    judge();
  }
  void Next() override {
    inner_->Next();
    judge();
  }
  void Prev() override {
    inner_->Prev();
    judge();
  }

 private:
  void judge() { is_valid_ = inner_->Valid() && inner_->status().ok(); }

  std::unique_ptr<leveldb::Iterator> inner_;
  bool is_valid_ = false;
};

class VerifiedDb final : public leveldb::DB {
 public:
  VerifiedDb(std::unique_ptr<leveldb::DB> inner, MergeGate& merges)
      : inner_(std::move(inner)), merges_(merges) {}
  VerifiedDb(const VerifiedDb&) = delete;
  VerifiedDb(VerifiedDb&&) = delete;
  VerifiedDb& operator=(const VerifiedDb&) = delete;
  VerifiedDb& operator=(VerifiedDb&&) = delete;
  /// LevelDB waits for the job that it has scheduled.
  ~VerifiedDb() override {
    merges_.merging([this] { inner_.reset(); });
  }

  Status Get(const leveldb::ReadOptions& options, const Slice& key, std::string* value) override {
    return inner_->Get(verified(options), key, value);
  }
  leveldb::Iterator* NewIterator(const leveldb::ReadOptions& options) override {
    std::unique_ptr<leveldb::Iterator> inner(inner_->NewIterator(verified(options)));
    return std::make_unique<VerifiedIterator>(std::move(inner)).release();
  }

  Status Put(const leveldb::WriteOptions& options, const Slice& key, const Slice& value) override {
    return DB::Put(options, key, value);
  }
  Status Delete(const leveldb::WriteOptions& options, const Slice& key) override {
    return DB::Delete(options, key);
  }
  Status Write(const leveldb::WriteOptions& options, leveldb::WriteBatch* updates) override {
    return inner_->Write(options, updates);
  }
  const leveldb::Snapshot* GetSnapshot() override { return inner_->GetSnapshot(); }
  void ReleaseSnapshot(const leveldb::Snapshot* snapshot) override {
    inner_->ReleaseSnapshot(snapshot);
  }
  bool GetProperty(const Slice& property, std::string* value) override {
    return inner_->GetProperty(property, value);
  }
  void GetApproximateSizes(const leveldb::Range* range, int count, std::uint64_t* sizes) override {
    inner_->GetApproximateSizes(range, count, sizes);
  }
  void CompactRange(const Slice* begin, const Slice* end) override {
    merges_.merging([&] { inner_->CompactRange(begin, end); });
  }

 private:
  std::unique_ptr<leveldb::DB> inner_;
  MergeGate& merges_;
};

}  // namespace

std::unique_ptr<leveldb::DB> verify_reads(std::unique_ptr<leveldb::DB> db, MergeGate& merges) {
  return std::make_unique<VerifiedDb>(std::move(db), merges);
}

}  // namespace kvstore::mvcc
