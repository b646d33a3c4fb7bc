// Exporting the store as etcd's snapshot file.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

#include "mvcc/view.hpp"

namespace kvstore::backup {

struct ExportOptions {
  /// A directory for temporary files. The export creates it and removes it again.
  std::string scratch_directory;
  raftkit::storage::Disk* disk = &raftkit::storage::posix_disk();
  std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink();  ///< Progress.
  /// Asked now and then. If it returns true, the export fails with `stopped`.
  std::function<bool()> is_cancelled = [] { return false; };
};

/// Receives the file in order, and may block. `remaining` counts the bytes of the database that
/// follow. The last piece is the file's SHA-256, which `remaining` never counts.
using ExportSink =
    std::function<raftkit::Result<void>(std::string_view piece, std::uint64_t remaining)>;

/// Writes the keys with their history, the leases, and the users and roles of `view` to `sink`, in
/// bounded memory. After an error the hash is never sent. Errors: those of `sink` · stopped ·
/// corrupt_data · out_of_space · io_error · invalid_argument (a user or role name is too long).
[[nodiscard]] raftkit::Result<void> export_etcd_file(const std::shared_ptr<const mvcc::View>& view,
                                                     const ExportOptions& options,
                                                     const ExportSink& sink);

}  // namespace kvstore::backup
