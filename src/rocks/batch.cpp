// RocksDB can neither change a batch nor copy every kind of record into another one. So this
// replaces bytes, in the format that batches have in RocksDB's log and that never changes.
#include "rocks/batch.hpp"

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace raftkit::rocks {

namespace {

using rocksdb::Slice;
using rocksdb::Status;

class Rewriter final : public rocksdb::WriteBatch::Handler {
 public:
  Rewriter(const std::string& data, const RocksDbStateMachine::Database& database)
      : rest_(data), database_(database) {}

  std::string finish() { return std::move(done_.append(rest_)); }

  Status DeleteRangeCF(std::uint32_t family, const Slice& begin, const Slice& end) override {
    rocksdb::ColumnFamilyHandle* const handle = handle_of(family);
    if (handle->GetComparator()->Compare(begin, end) <= 0) return Status::OK();
    rocksdb::WriteBatch before;
    rocksdb::WriteBatch after;
    const Status status = before.DeleteRange(handle, begin, end);
    return replace(end, before, after, status.ok() ? after.DeleteRange(handle, end, end) : status);
  }
  Status SingleDeleteCF(std::uint32_t family, const Slice& key) override {
    rocksdb::ColumnFamilyHandle* const handle = handle_of(family);
    rocksdb::WriteBatch after;
    return replace(key, after, after, after.Delete(handle, key));  // Both have the same size.
  }

  Status PutCF(std::uint32_t /*family*/, const Slice& /*key*/, const Slice& /*value*/) override {
    return Status::OK();
  }
  Status PutEntityCF(std::uint32_t /*family*/,
                     const Slice& /*key*/,
                     const Slice& /*value*/) override {
    return Status::OK();
  }
  Status MergeCF(std::uint32_t /*family*/, const Slice& /*key*/, const Slice& /*value*/) override {
    return Status::OK();
  }
  Status DeleteCF(std::uint32_t /*family*/, const Slice& /*key*/) override { return Status::OK(); }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 901
  Status TimedPutCF(std::uint32_t /*family*/,
                    const Slice& /*key*/,
                    const Slice& /*value*/,
                    std::uint64_t /*time*/) override {
    return Status::OK();
  }
#endif

 private:
  [[nodiscard]] rocksdb::ColumnFamilyHandle* handle_of(std::uint32_t id) const {
    for (const auto& [name, handle] : database_.families) {
      if (handle->GetID() == id) return handle;
    }
    throw std::invalid_argument("a command writes to a column family of another database");
  }

  /// Replaces the record that ends with `last`. Each of the batches holds one record.
  Status replace(const Slice& last,
                 const rocksdb::WriteBatch& before,
                 const rocksdb::WriteBatch& after,
                 const Status& status) {
    const auto end = static_cast<std::size_t>(last.data() - rest_.data()) + last.size();
    done_.append(rest_.substr(0, end - (before.GetDataSize() - kBatchHeaderBytes)));
    done_.append(after.Data(), kBatchHeaderBytes);
    rest_.remove_prefix(end);
    return status;
  }

  std::string done_;
  std::string_view rest_;
  const RocksDbStateMachine::Database& database_;
};

}  // namespace

void make_deletions_safe(rocksdb::WriteBatch& batch,
                         const RocksDbStateMachine::Database& database) {
  if (!batch.HasDeleteRange() && !batch.HasSingleDelete()) return;
  Rewriter rewriter(batch.Data(), database);
  RocksDbStateMachine::check(batch.Iterate(&rewriter));
  batch = rocksdb::WriteBatch(rewriter.finish());
}

}  // namespace raftkit::rocks
