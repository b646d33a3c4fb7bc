// The conversion of a data directory of etcd into one of kvstore, before a member starts.
#pragma once

#include <memory>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

namespace kvstore::migration {

/// Converts --data-dir if a snapshot restore of etcd made it, or, with --force-new-cluster, if etcd
/// has run on it and its database is complete. Continues a conversion that was interrupted. Does
/// nothing to any other directory. `options` must be completed.
///
/// Errors, which name the reason and the remedy: invalid_option · already_locked · corrupt_data ·
/// not_supported · already_exists · out_of_space · io_error.
[[nodiscard]] raftkit::Result<void> maybe_convert(raftkit::storage::Disk& disk,
                                                  const raftkit::config::MemberOptions& options,
                                                  const std::shared_ptr<raftkit::LogSink>& log);

}  // namespace kvstore::migration
