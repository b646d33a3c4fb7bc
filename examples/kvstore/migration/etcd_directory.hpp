// The examination of a data directory of etcd: who made it, and whether its database is complete.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"

namespace kvstore::migration {

struct EtcdPaths {
  std::string snap;  ///< The directory that holds the database `db`.
  std::string wal;   ///< The directory that holds the WAL files.
};

struct EtcdDirectory {
  /// The IDs in the WAL. `members` is filled only if `is_restored`.
  raftkit::Founding founding;
  /// A snapshot restore made the directory, and etcd has not run on it.
  bool is_restored = false;
  /// Why the database may lack acknowledged writes. Absent if it is proven complete.
  std::optional<std::string> doubt;
};

/// Compares the WAL with a database that includes the entries up to `consistent_index`. The caller
/// holds the lock on the database. Errors: as read_etcd_wal().
[[nodiscard]] raftkit::Result<EtcdDirectory> examine_etcd_directory(raftkit::storage::Disk& disk,
                                                                    const EtcdPaths& paths,
                                                                    std::uint64_t consistent_index,
                                                                    raftkit::LogSink& log);

}  // namespace kvstore::migration
