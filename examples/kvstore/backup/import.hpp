// Importing etcd's database file, which is also the format of kvstore's backups, into the store.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

#include "state_machine/kv_state_machine.hpp"

namespace kvstore::backup {

struct ImportOptions {
  enum class HashCheck : std::uint8_t {
    required,  ///< The file must end with its SHA-256, as a snapshot does.
    skipped,   ///< The hash may be missing or wrong, as in a member's own database.
  };

  std::string path;
  HashCheck hash_check = HashCheck::required;
  /// If positive, it is added to the revision, and the history up to the sum is compacted.
  std::int64_t bump_revision = 0;
  raftkit::storage::Disk* disk = &raftkit::storage::posix_disk();
  std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink();  ///< Progress and warnings.
};

struct ImportSummary {
  /// Of the keys, history, leases, users and roles. It does not depend on the file's layout.
  std::string digest;
  std::int64_t revision = 0;
  std::int64_t keys = 0;
  std::int64_t leases = 0;
  std::int64_t users = 0;
};

/// Replaces the whole state of `machine` with the content of the file, atomically and durably, and
/// sets its applied index. It never modifies the file, and its memory use does not depend on the
/// number of keys. Errors, which name the file and leave the old state in place: not_found ·
/// corrupt_data (damaged, truncated or foreign) · not_supported (from a newer etcd) ·
/// invalid_argument (the bump overflows) · out_of_space · io_error.
[[nodiscard]] raftkit::Result<ImportSummary> import_etcd_file(KvStateMachine& machine,
                                                              std::uint64_t applied,
                                                              const ImportOptions& options);

/// Returns the index of the last entry of etcd's log that the file includes. Errors: as above.
[[nodiscard]] raftkit::Result<std::uint64_t> read_consistent_index(raftkit::storage::Disk& disk,
                                                                   const std::string& path);

}  // namespace kvstore::backup
