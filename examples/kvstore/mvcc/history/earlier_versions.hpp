// Finds the versions of an old revision that only the history files have.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>

#include "mvcc/history/put_cursor.hpp"

namespace kvstore::mvcc {

/// Such a version is in its key's first put after the revision. There are two ways to that put.
/// Following the key's puts backwards reads a block for each, which is cheap for a few keys.
/// Reading all blocks forwards from the revision finds the puts of many keys at once, which is
/// cheap for a large part of the store. A walk does not know its length, so it spends about as much
/// on the second way as it has spent on the first. Owner: one thread at a time.
class EarlierVersions {
 public:
  /// The first three arguments must outlive this object. `pace` is called for each block.
  EarlierVersions(const View& view, const KeyRange& range, const Pace& pace, std::int64_t revision)
      : range_(range), pace_(pace), revision_(revision), backwards_(view), forwards_(view) {}

  /// Returns what the key of `later` was at the revision, valid until the next call. It finds
  /// nothing if the tables have one of the puts in between. The keys of the calls must ascend.
  [[nodiscard]] std::optional<KeyValueView> find(const KeyValueView& later);
  [[nodiscard]] const raftkit::Result<void>& outcome() const { return backwards_.outcome(); }

 private:
  /// Moves backwards_ to the put of `key` in `revision`, if that has the version that it replaces.
  [[nodiscard]] bool seek(std::string_view key, std::int64_t revision);
  /// Notes the first puts of the keys after `key`, as far as that is worth it so far.
  void read_forwards(std::string_view key);

  const KeyRange& range_;
  const Pace& pace_;
  const std::int64_t revision_;
  PutCursor backwards_;
  PutCursor forwards_;
  std::size_t detours_ = 0;  // the blocks that backwards_ has read on the way to others
  std::unordered_map<std::size_t, std::int64_t> first_puts_;  // the revision, by the key's hash
};

}  // namespace kvstore::mvcc
