#include "rocks/typed_rows.hpp"

#include <memory>

#include "raftkit/rocksdb.hpp"

namespace raftkit::rocks {

std::optional<std::string> FamilyRows::get(std::string_view key) const {
  if (const auto found = written_.find(key); found != written_.end())
    return found->second.transform([this](Extent extent) { return value_at(extent); });
  std::optional<std::string> value(std::in_place);
  if (!RocksDbStateMachine::check(db_.Get({}, family_, key, &*value))) value.reset();
  return value;
}

typed::RowList FamilyRows::scan(const ScanRange& range) const {
  // Without a bound, the iterator would pass all tombstones behind the range.
  std::string end(range.prefix.substr(0, range.prefix.find_last_not_of('\xFF') + 1));
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options;
  options.total_order_seek = true;
  if (!end.empty()) options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> stored(db_.NewIterator(options, family_));
  const std::string first = first_of(range);
  stored->Seek(first);

  typed::RowList rows;
  for (auto write = written_.lower_bound(std::string_view(first)); rows.size() < range.limit;) {
    const bool has_write = write != written_.end() && write->first.starts_with(range.prefix);
    if (!has_write && !stored->Valid()) break;
    int order = has_write ? 1 : -1;
    if (has_write && stored->Valid()) order = stored->key().compare(std::string_view(write->first));
    if (order < 0) {
      rows.emplace_back(stored->key().ToString(), stored->value().ToString());
    } else if (const auto& [key, extent] = *write++; extent) {
      rows.emplace_back(key, value_at(*extent));
    }
    if (order <= 0 && rows.size() < range.limit) stored->Next();
  }
  RocksDbStateMachine::check(stored->status());
  return rows;
}

/// A record of a batch ends with its value.
void FamilyRows::put(std::string_view key, std::string_view value) {
  RocksDbStateMachine::check(batch_->Put(family_, key, value));
  written_.insert_or_assign(std::pmr::string(key, &memory_),
                            Extent{batch_->GetDataSize() - value.size(), value.size()});
}

void FamilyRows::erase(std::string_view key) {
  RocksDbStateMachine::check(batch_->Delete(family_, key));
  written_.insert_or_assign(std::pmr::string(key, &memory_), std::nullopt);
}

}  // namespace raftkit::rocks
