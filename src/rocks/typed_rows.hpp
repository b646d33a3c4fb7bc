// The rows of a typed machine in one column family of RocksDB.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory_resource>
#include <optional>
#include <rocksdb/db.h>
#include <string>

#include "typed/rows.hpp"

namespace raftkit::rocks {

/// Shows the database below the writes of the entry that is being applied. It finds those with a
/// map of its own, because the index of a WriteBatchWithIndex costs more than the memtable does.
class FamilyRows final : public typed::Rows {
 public:
  /// `batch` is null outside of a command.
  FamilyRows(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, rocksdb::WriteBatch* batch)
      : db_(db), family_(family), batch_(batch) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  [[nodiscard]] typed::RowList scan(const ScanRange& range) const override;
  void put(std::string_view key, std::string_view value) override;
  void erase(std::string_view key) override;

 private:
  /// Where a value lies in the batch.
  struct Extent {
    std::size_t offset = 0;
    std::size_t bytes = 0;
  };

  [[nodiscard]] std::string value_at(Extent extent) const {
    return batch_->Data().substr(extent.offset, extent.bytes);
  }

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* family_;
  rocksdb::WriteBatch* batch_;
  std::pmr::monotonic_buffer_resource memory_;
  /// An erased key has no extent.
  std::pmr::map<std::pmr::string, std::optional<Extent>, std::less<>> written_{&memory_};
};

}  // namespace raftkit::rocks
