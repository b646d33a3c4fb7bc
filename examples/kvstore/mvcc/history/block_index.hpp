// The table in LevelDB that says where each block of the history files is.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "mvcc/history/block.hpp"
#include "mvcc/types.hpp"
#include "mvcc/values/value_files.hpp"

namespace kvstore::mvcc {

/// A record of the index. No revision is spread over two blocks.
struct BlockPlace {
  std::int64_t last_revision = 0;
  ValueRef ref;
  /// Its part of View::used_bytes(), and at least 1.
  std::uint64_t counted_bytes = 0;
};

/// A seek to this key finds the only block that can hold `revision`.
[[nodiscard]] std::string block_key(std::int64_t revision);
[[nodiscard]] std::string encode(const BlockPlace& place);
/// Errors: corrupt_data, which `files` record as damage.
[[nodiscard]] raftkit::Result<BlockPlace> decode_block_place(const ValueFiles& files,
                                                             std::string_view key,
                                                             std::string_view record);

/// Errors: io_error · corrupt_data.
[[nodiscard]] raftkit::Result<void> read_block(const ValueFiles& files,
                                               const BlockPlace& place,
                                               Block& block);
/// The records that a store without history files has in place of the block, once it has removed
/// what a compaction at `compacted` removes. Errors: as read_block().
[[nodiscard]] raftkit::Result<Records> records_of_block(const ValueFiles& files,
                                                        const BlockPlace& place,
                                                        std::int64_t compacted);

}  // namespace kvstore::mvcc
