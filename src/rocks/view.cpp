#include "rocks/view.hpp"

#include <optional>
#include <rocksdb/snapshot.h>
#include <rocksdb/utilities/stackable_db.h>
#include <stdexcept>
#include <vector>

namespace raftkit::rocks {

namespace {

/// RocksDB's other forms of these reads lead to the ones here.
class View final : public rocksdb::StackableDB {
 public:
  using Handle = rocksdb::ColumnFamilyHandle;
  using Options = rocksdb::ReadOptions;
  using Slice = rocksdb::Slice;
  using Status = rocksdb::Status;
  using Value = rocksdb::PinnableSlice;
  using StackableDB::Get;
  using StackableDB::KeyMayExist;
  using StackableDB::MultiGet;
  using StackableDB::NewIterator;

  enum class Shows : std::uint8_t { snapshot, files };

  View(const DatabasePtr& live, Shows what)
      : StackableDB(std::shared_ptr<rocksdb::DB>(live, live->db)), view{this, live->families} {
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
  // NOLINTEND(readability-function-size)
  bool KeyMayExist(const Options& options,
                   Handle* family,
                   const Slice& key,
                   std::string* value,
                   bool* is_found) override {
    return db_->KeyMayExist(pinned(options), family, key, value, is_found);
  }
  rocksdb::Iterator* NewIterator(const Options& options, Handle* family) override {
    return db_->NewIterator(for_iterators(options), family);
  }
  Status NewIterators(const Options& options,
                      const std::vector<Handle*>& families,
                      std::vector<rocksdb::Iterator*>* iterators) override {
    return db_->NewIterators(for_iterators(options), families, iterators);
  }

  const RocksDbStateMachine::Database view;

 private:
  Options pinned(Options options) {
    if (!snapshot_) options.read_tier = rocksdb::kPersistedTier;
    if (snapshot_ && options.snapshot == nullptr) options.snapshot = snapshot_->snapshot();
    return options;
  }
  Options for_iterators(const Options& options) {
    if (!snapshot_) throw std::logic_error("a compaction filter has no iterators; use Get()");
    return pinned(options);
  }

  std::optional<rocksdb::ManagedSnapshot> snapshot_;
};

}  // namespace

DatabasePtr view_of(const DatabasePtr& live) {
  const auto wrapper = std::make_shared<View>(live, View::Shows::snapshot);
  return {wrapper, &wrapper->view};
}

DatabasePtr flushed_view_of(const RocksDbStateMachine::Database& live) {
  const auto wrapper =
      std::make_shared<View>(DatabasePtr(DatabasePtr(), &live), View::Shows::files);
  return {wrapper, &wrapper->view};
}

}  // namespace raftkit::rocks
