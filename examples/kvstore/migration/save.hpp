// The export of a snapshot file from the data directory of a stopped member.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

namespace kvstore::migration {

class Salvage;

struct SaveOptions {
  std::string path;
  std::string data_dir;
  std::string wal_dir;  ///< Empty if the log is in the data directory.
  raftkit::storage::Disk* disk = &raftkit::storage::posix_disk();
  std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink();
  /// If set, a member whose data cannot be exported as they are goes through this.
  Salvage* salvage = nullptr;
  /// The data directories of other stopped members, for the salvage.
  std::vector<std::string> peer_dirs = {};
};

/// Replaces the file at `path` atomically and durably, and returns the revision that it holds. The
/// file includes every entry of the member's log, also those that the store has not applied. The
/// member's directories are locked meanwhile, and are not modified. PATH.part and PATH.part.tmp
/// hold temporary data. Errors: already_locked: the member runs · not_found · invalid_option ·
/// corrupt_data · state_machine_failed · out_of_space · io_error.
[[nodiscard]] raftkit::Result<std::int64_t> save_snapshot(const SaveOptions& options);

}  // namespace kvstore::migration
