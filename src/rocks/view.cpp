#include "rocks/view.hpp"

#include <optional>
#include <rocksdb/snapshot.h>
#include <rocksdb/utilities/stackable_db.h>
#include <stdexcept>
#include <vector>

namespace raftkit::rocks {

namespace {

/// A write beside the batch would not be atomic with the applied index, so a kill would repeat it.
/// RocksDB's other forms of these writes lead to the ones here.
class ReadOnly : public rocksdb::StackableDB {
 public:
  using Handle = rocksdb::ColumnFamilyHandle;
  using Slice = rocksdb::Slice;
  using Status = rocksdb::Status;
  using Writing = rocksdb::WriteOptions;
  using StackableDB::CreateColumnFamilyWithImport;
  using StackableDB::Delete;
  using StackableDB::DeleteRange;
  using StackableDB::IngestExternalFile;
  using StackableDB::Merge;
  using StackableDB::Put;
  using StackableDB::PutEntity;
  using StackableDB::SingleDelete;
  using StackableDB::StackableDB;

  // NOLINTBEGIN(readability-named-parameter): all arguments are ignored
  Status Write(const Writing&, rocksdb::WriteBatch*) override { return refusal(); }
  Status Put(const Writing&, Handle*, const Slice&, const Slice&) override { return refusal(); }
  Status Put(const Writing&, Handle*, const Slice&, const Slice&, const Slice&) override {
    return refusal();
  }
  Status PutEntity(const Writing&, Handle*, const Slice&, const rocksdb::WideColumns&) override {
    return refusal();
  }
  Status Merge(const Writing&, Handle*, const Slice&, const Slice&) override { return refusal(); }
  Status Delete(const Writing&, Handle*, const Slice&) override { return refusal(); }
  Status Delete(const Writing&, Handle*, const Slice&, const Slice&) override { return refusal(); }
  Status SingleDelete(const Writing&, Handle*, const Slice&) override { return refusal(); }
  Status SingleDelete(const Writing&, Handle*, const Slice&, const Slice&) override {
    return refusal();
  }
  Status DeleteRange(const Writing&, Handle*, const Slice&, const Slice&) override {
    return refusal();
  }
  Status IngestExternalFile(Handle*,
                            const std::vector<std::string>&,
                            const rocksdb::IngestExternalFileOptions&) override {
    return refusal();
  }
  Status IngestExternalFiles(const std::vector<rocksdb::IngestExternalFileArg>&) override {
    return refusal();
  }
  Status CreateColumnFamilyWithImport(const rocksdb::ColumnFamilyOptions&,
                                      const std::string&,
                                      const rocksdb::ImportColumnFamilyOptions&,
                                      const rocksdb::ExportImportFilesMetaData&,
                                      Handle**) override {
    return refusal();
  }
  Status DropColumnFamily(Handle*) override { return refusal(); }
  Status DropColumnFamilies(const std::vector<Handle*>&) override { return refusal(); }
  // NOLINTEND(readability-named-parameter)

 private:
  static Status refusal() {
    return Status::NotSupported(
        "this database is only for reading: write to the batch of apply_command() instead");
  }
};

/// RocksDB's other forms of these reads lead to the ones here.
class View final : public ReadOnly {
 public:
  using Columns = rocksdb::PinnableWideColumns;
  using Options = rocksdb::ReadOptions;
  using Value = rocksdb::PinnableSlice;
  using StackableDB::Get;
  using StackableDB::GetEntity;
  using StackableDB::GetMergeOperands;
  using StackableDB::KeyMayExist;
  using StackableDB::MultiGet;
  using StackableDB::NewIterator;

  enum class Shows : std::uint8_t { snapshot, files, present };

  View(const DatabasePtr& live, Shows what, std::function<void()> before_read)
      : ReadOnly(std::shared_ptr<rocksdb::DB>(live, live->db)),
        view{this, live->families},
        what_(what),
        before_read_(std::move(before_read)) {
    if (what == Shows::snapshot) snapshot_.emplace(live->db);
  }

  // NOLINTBEGIN(readability-function-size): RocksDB's signatures
  Status Get(const Options& options,
             Handle* family,
             const Slice& key,
             Value* value,
             std::string* time) override {
    return db_->Get(pinned(options), family, key, value, time);
  }
  void MultiGet(const Options& options,
                std::size_t count,
                Handle** families,
                const Slice* keys,
                Value* values,
                std::string* times,
                Status* statuses,
                bool is_sorted) override {
    db_->MultiGet(pinned(options), count, families, keys, values, times, statuses, is_sorted);
  }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 901
  Status Get(const Options& options, Handle* family, const Slice& key, Value* value) override {
    return db_->Get(pinned(options), family, key, value);
  }
  std::vector<Status> MultiGet(const Options& options,
                               const std::vector<Handle*>& families,
                               const std::vector<Slice>& keys,
                               std::vector<std::string>* values) override {
    return db_->MultiGet(pinned(options), families, keys, values);
  }
  std::vector<Status> MultiGet(const Options& options,
                               const std::vector<Handle*>& families,
                               const std::vector<Slice>& keys,
                               std::vector<std::string>* values,
                               std::vector<std::string>* times) override {
    return db_->MultiGet(pinned(options), families, keys, values, times);
  }
  void MultiGet(const Options& options,
                Handle* family,
                std::size_t count,
                const Slice* keys,
                Value* values,
                std::string* times,
                Status* statuses,
                bool is_sorted) override {
    db_->MultiGet(pinned(options), family, count, keys, values, times, statuses, is_sorted);
  }
  void MultiGet(const Options& options,
                Handle* family,
                std::size_t count,
                const Slice* keys,
                Value* values,
                Status* statuses,
                bool is_sorted) override {
    db_->MultiGet(pinned(options), family, count, keys, values, statuses, is_sorted);
  }
#endif
  Status GetEntity(const Options& options,
                   Handle* family,
                   const Slice& key,
                   Columns* columns) override {
    return db_->GetEntity(pinned(options), family, key, columns);
  }
  Status GetMergeOperands(const Options& options,
                          Handle* family,
                          const Slice& key,
                          Value* operands,
                          rocksdb::GetMergeOperandsOptions* limits,
                          int* count) override {
    return db_->GetMergeOperands(pinned(options), family, key, operands, limits, count);
  }
#if ROCKSDB_MAJOR >= 9
  using StackableDB::MultiGetEntity;
  void MultiGetEntity(const Options& options,
                      Handle* family,
                      std::size_t count,
                      const Slice* keys,
                      Columns* columns,
                      Status* statuses,
                      bool is_sorted) override {
    db_->MultiGetEntity(pinned(options), family, count, keys, columns, statuses, is_sorted);
  }
  void MultiGetEntity(const Options& options,
                      std::size_t count,
                      Handle** families,
                      const Slice* keys,
                      Columns* columns,
                      Status* statuses,
                      bool is_sorted) override {
    db_->MultiGetEntity(pinned(options), count, families, keys, columns, statuses, is_sorted);
  }
#endif
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 910
  using Groups = rocksdb::PinnableAttributeGroups;
  Status GetEntity(const Options& options, const Slice& key, Groups* groups) override {
    return db_->GetEntity(pinned(options), key, groups);
  }
  void MultiGetEntity(const Options& options,
                      std::size_t count,
                      const Slice* keys,
                      Groups* groups) override {
    db_->MultiGetEntity(pinned(options), count, keys, groups);
  }
  std::unique_ptr<rocksdb::Iterator> NewCoalescingIterator(
      const Options& options, const std::vector<Handle*>& families) override {
    return db_->NewCoalescingIterator(for_iterators(options), families);
  }
  std::unique_ptr<rocksdb::AttributeGroupIterator> NewAttributeGroupIterator(
      const Options& options, const std::vector<Handle*>& families) override {
    return db_->NewAttributeGroupIterator(for_iterators(options), families);
  }
#endif
#if ROCKSDB_MAJOR >= 11
  std::unique_ptr<rocksdb::MultiScan> NewMultiScan(const Options& options,
                                                   Handle* family,
                                                   const rocksdb::MultiScanArgs& ranges) override {
    return db_->NewMultiScan(for_iterators(options), family, ranges);
  }
#endif
  // NOLINTEND(readability-function-size)
  bool KeyMayExist(const Options& options,
                   Handle* family,
                   const Slice& key,
                   std::string* value,
                   bool* is_found) override {
    if (what_ != Shows::files)
      return db_->KeyMayExist(pinned(options), family, key, value, is_found);
    if (is_found != nullptr) *is_found = false;  // RocksDB would look into the memtables.
    return true;
  }
  rocksdb::Iterator* NewIterator(const Options& options, Handle* family) override {
    return db_->NewIterator(for_iterators(options), family);
  }
  Status NewIterators(const Options& options,
                      const std::vector<Handle*>& families,
                      std::vector<rocksdb::Iterator*>* iterators) override {
    return db_->NewIterators(for_iterators(options), families, iterators);
  }
  const rocksdb::Snapshot* GetSnapshot() override { return inner()->GetSnapshot(); }
  /// A WriteBatchWithIndex reads through it.
  rocksdb::DB* GetRootDB() override { return inner()->GetRootDB(); }
  rocksdb::DB* GetBaseDB() override { return inner(); }

  const RocksDbStateMachine::Database view;

 private:
  rocksdb::DB* inner() {
    before_read_();
    return db_;
  }
  Options pinned(Options options) {
    before_read_();
    if (what_ == Shows::files) options.read_tier = rocksdb::kPersistedTier;
    if (snapshot_ && options.snapshot == nullptr) options.snapshot = snapshot_->snapshot();
    return options;
  }
  Options for_iterators(const Options& options) {
    if (what_ == Shows::files)
      throw std::logic_error("a compaction filter has no iterators; use Get()");
    return pinned(options);
  }

  const Shows what_;
  const std::function<void()> before_read_;
  std::optional<rocksdb::ManagedSnapshot> snapshot_;
};

DatabasePtr make_view(const DatabasePtr& live,
                      View::Shows what,
                      std::function<void()> before_read) {
  const auto wrapper = std::make_shared<View>(live, what, std::move(before_read));
  return {wrapper, &wrapper->view};
}

}  // namespace

DatabasePtr view_of(const DatabasePtr& live) {
  return make_view(live, View::Shows::snapshot, [] {});
}

DatabasePtr flushed_view_of(const RocksDbStateMachine::Database& live) {
  return make_view(DatabasePtr(DatabasePtr(), &live), View::Shows::files, [] {});
}

DatabasePtr guarded_view_of(const DatabasePtr& live, std::function<void()> before_read) {
  return make_view(live, View::Shows::present, std::move(before_read));
}

}  // namespace raftkit::rocks
