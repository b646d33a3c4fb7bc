// The creation of a data directory from a snapshot file.
#pragma once

#include "raftkit/config_member.hpp"
#include "raftkit/result.hpp"

#include "backup/import.hpp"

namespace kvstore::migration {

/// Creates the data directory of an initial member of a new cluster, which holds the data of the
/// file. `member` must be completed. The call can be repeated after an error or a kill.
/// Errors: as import_etcd_file() · invalid_option · already_exists: the directory is not empty ·
/// already_locked.
[[nodiscard]] raftkit::Result<backup::ImportSummary> restore_snapshot(
    const raftkit::config::MemberOptions& member, const backup::ImportOptions& import);

}  // namespace kvstore::migration
