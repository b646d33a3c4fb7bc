// The part of Writer that deals with values in value files.
#include <string>

#include "mvcc/records.hpp"
#include "mvcc/writer.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

Result<void> Writer::read_value(std::string_view key, const ValueRef& ref, std::string& out) const {
  if (auto flushed = database_->values().flush(); !flushed) return flushed;
  return database_->values().files()->read(key, ref, out);
}

Result<void> Writer::read_for_response(std::string_view key,
                                       const ValueRef& ref,
                                       std::string& out) const {
  auto read = read_value(key, ref, out);
  if (read || read.error() != raftkit::Errc::corrupt_data) return read;
  has_spoiled_response_ = true;
  return {};
}

ValueRef Writer::maybe_separate(std::string_view value, ValueLog::Age age) {
  ValueLog& values = database_->values();
  if (value.size() < values.options().separate_bytes || !position_.allows_value_files()) return {};
  const auto ref = values.append(value, age);
  if (!ref) outcome_ = ref.error();
  uses_value_files_ = true;
  return ref ? *ref : ValueRef{};
}

Result<void> Writer::move_value(const KeyValueView& loaded) {
  for (const std::string& place :
       {current_key(loaded.key), history_key(loaded.key, loaded.info.mod_revision)}) {
    const auto stored = database_->get(place, nullptr);
    if (!stored) return stored.error();
    if (!*stored) continue;
    const auto version = decode_version(**stored);
    if (!version) return database_->corruption("the record of a version is damaged");
    if (version->info != loaded.info || version->ref != loaded.ref) continue;
    if (!version->ref.is_set() && version->value != loaded.value) continue;
    const ValueRef ref = maybe_separate(loaded.value, ValueLog::Age::old);
    encode({version->info, version->superseded_by, loaded.value, ref}, scratch_);
    batch_.Put(place, scratch_);
    database_->values().add_garbage(loaded.ref.size);
    break;
  }
  return {};
}

}  // namespace kvstore::mvcc
