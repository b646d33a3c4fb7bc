// Converting the bucket `key` of etcd's database file into the store's versions and changes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

#include "backup/bolt/reader.hpp"
#include "backup/import_target.hpp"

namespace kvstore::backup {

/// The highest revision that an import accepts. It leaves room for all later writes.
inline constexpr std::int64_t kMaxImportedRevision = std::int64_t{1} << 62;

/// Returns the main revision in etcd's 17-byte encoding of a revision, or nothing if it is damaged.
[[nodiscard]] std::optional<std::int64_t> parse_etcd_revision(std::string_view bytes);

struct KeyImportOptions {
  std::int64_t compacted = -1;  ///< What the file records; -1: it was never compacted.
  std::int64_t bump = 0;        ///< As ImportOptions::bump_revision.
  std::function<bool(std::int64_t)> has_lease;
};

struct ImportedKeys {
  std::int64_t revision = 1;
  std::int64_t compacted = -1;
  std::int64_t keys = 0;
  std::int64_t detached = 0;  ///< Keys whose lease is not in the file. They have none now.
};

/// Adds the present versions, the history, the changes and the keys of each lease to `target`, and
/// leaves out what compaction would remove. Errors: as import_etcd_file(), without the file's name.
[[nodiscard]] raftkit::Result<ImportedKeys> import_keys(const bolt::Reader& file,
                                                        const KeyImportOptions& options,
                                                        ImportTarget& target,
                                                        raftkit::LogSink& log);

}  // namespace kvstore::backup
