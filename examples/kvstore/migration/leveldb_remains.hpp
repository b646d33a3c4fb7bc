// Reading what is intact in the files of a LevelDB database that may not open any more.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/disk.hpp"

namespace kvstore::migration {

struct RemainsVisitor {
  /// Gets each write, in no particular order. A deletion has no value. Of the writes to one key,
  /// that with the highest sequence number counts.
  std::function<raftkit::Result<void>(
      std::string_view key, std::uint64_t sequence, std::optional<std::string_view> value)>
      on_write;
  /// Writes of `file` to keys from `first` to `last` cannot be read. An empty key is an open end.
  std::function<void(const std::string& file, std::string_view first, std::string_view last)>
      on_gap;
};

/// Reads the tables and the logs in `directory` without the manifest. It shows only writes whose
/// checksums match. Errors: those of `on_write`, and those of listing the directory.
[[nodiscard]] raftkit::Result<void> read_remains(raftkit::storage::Disk& disk,
                                                 const std::string& directory,
                                                 const RemainsVisitor& visitor);

}  // namespace kvstore::migration
