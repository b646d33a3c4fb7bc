// The blocks of the history files. docs/storage-format.md gives their format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// A put in a block. It takes the place of a record in the table of changes, and of one in the
/// table of superseded versions.
struct RecordedPut {
  std::uint32_t number = 0;  ///< of the change within its revision
  KeyValueView now;
  std::int64_t previous = 0;  ///< as in Change
  /// The version of `previous`. Without it, the tables have both records, and this put only spares
  /// watchers the search for `now`.
  std::optional<KeyValueView> replaced;

  [[nodiscard]] std::int64_t revision() const { return now.info.mod_revision; }
  [[nodiscard]] bool is_in_tables() const { return previous != 0 && !replaced; }
};

/// Keys and values in a block are shorter than this.
inline constexpr std::size_t kMaxRecordedBytes = 1024;

/// Collects the puts of whole revisions for one block. Owner: one thread at a time.
class BlockBuilder {
 public:
  struct Built {
    std::string bytes;
    std::int64_t last_revision = 0;
  };

  /// Whether the current revision may add another put. A reader unpacks a whole block to find one
  /// key, so the rest of a large revision goes to the tables.
  [[nodiscard]] bool has_room() const;
  void add(const RecordedPut& put);
  void end_revision();
  /// Forgets the puts since the last end_revision().
  void rollback() { plain_.resize(ended_bytes_); }

  /// The size of the revisions that have ended, before compression.
  [[nodiscard]] std::size_t ended_bytes() const { return ended_bytes_; }
  /// Takes these revisions out. There must be one.
  [[nodiscard]] Built build();

 private:
  std::string plain_;
  std::int64_t revision_ = 0;  // of the last put
  std::size_t ended_bytes_ = 0;
  std::int64_t ended_revision_ = 0;
};

/// A block that has been read. Owner: one thread at a time.
class Block {
 public:
  Block() = default;
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;
  Block(Block&&) = delete;
  Block& operator=(Block&&) = delete;
  ~Block() = default;

  /// Returns false, and has no puts then, if `stored` is no block.
  [[nodiscard]] bool decode(std::string_view stored);
  /// In the order of their revisions and numbers; at least one. Valid until the next decode().
  [[nodiscard]] std::span<const RecordedPut> puts() const { return puts_; }

 private:
  [[nodiscard]] bool decode_puts();

  std::string plain_;
  std::vector<RecordedPut> puts_;
};

}  // namespace kvstore::mvcc
