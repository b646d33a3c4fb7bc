// A reader of etcd's write-ahead log (WAL).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

namespace kvstore::migration {

struct EtcdEntry {
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  bool changes_membership = false;
  std::string_view data;  ///< Valid only during the call of the visitor.
};

/// What the records other than entries say.
struct EtcdWalSummary {
  std::uint64_t member_id = 0;
  std::uint64_t cluster_id = 0;
  std::uint64_t term = 0;            ///< Of the last hard state.
  std::uint64_t commit_index = 0;    ///< Of the last hard state.
  std::uint64_t snapshot_index = 0;  ///< The highest one.
};

/// Returns the names of etcd's WAL files in `directory`, in order. A missing directory has none.
/// Errors: io_error.
[[nodiscard]] raftkit::Result<std::vector<std::string>> list_etcd_wal(raftkit::storage::Disk& disk,
                                                                      const std::string& directory);

/// Verifies every record, and calls `visit` for the entries in the order in which etcd wrote them.
/// An entry with a repeated index replaces that entry and all after it. The reader holds one record
/// in memory, and logs its progress. Errors: not_found · corrupt_data, with the file and the offset
/// (a torn last record included) · io_error.
[[nodiscard]] raftkit::Result<EtcdWalSummary> read_etcd_wal(
    raftkit::storage::Disk& disk,
    const std::string& directory,
    raftkit::LogSink& log,
    const std::function<void(const EtcdEntry&)>& visit);

}  // namespace kvstore::migration
