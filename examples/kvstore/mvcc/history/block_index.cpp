#include "mvcc/history/block_index.hpp"

#include <optional>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

std::string block_key(std::int64_t revision) {
  return kBlockTable + encode_number(static_cast<std::uint64_t>(revision));
}

std::string encode(const BlockPlace& place) {
  std::string record = encode_number(place.counted_bytes);
  append_ref(record, place.ref);
  return record;
}

Result<BlockPlace> decode_block_place(const ValueFiles& files,
                                      std::string_view key,
                                      std::string_view record) {
  const auto revision = decode_number(key.substr(1));
  const auto counted_bytes = decode_number(record.substr(0, kNumberBytes));
  const auto ref = counted_bytes ? decode_ref(record.substr(kNumberBytes)) : std::nullopt;
  if (!revision || !counted_bytes || !ref) {
    return files.damage->report("store in " + files.directory +
                                ": a record in the index of the history files is damaged");
  }
  return BlockPlace{static_cast<std::int64_t>(*revision), *ref, *counted_bytes};
}

Result<void> read_block(const ValueFiles& files, const BlockPlace& place, Block& block) {
  std::string stored;
  if (auto read = files.read({}, place.ref, stored); !read) return read;
  if (block.decode(stored) && block.puts().back().revision() == place.last_revision) return {};
  return files.damaged({}, place.ref, "is malformed");
}

Result<Records> records_of_block(const ValueFiles& files,
                                 const BlockPlace& place,
                                 std::int64_t compacted) {
  Records records;
  if (place.last_revision < compacted) return records;
  Block block;
  if (auto read = read_block(files, place, block); !read) return read.error();
  for (const RecordedPut& put : block.puts()) {
    if (put.is_in_tables() || put.revision() < compacted) continue;
    Change change = {Change::Kind::put, 0, put.now.key};
    if (put.replaced && put.revision() > compacted) {
      change.previous = put.previous;
      auto& version = records.emplace_back(history_key(put.now.key, put.previous), "");
      encode({put.replaced->info, put.revision(), put.replaced->value}, version.second);
    }
    encode(change, records.emplace_back(change_key(put.revision(), put.number), "").second);
  }
  return records;
}

}  // namespace kvstore::mvcc
