// The work of --force-new-cluster: one member leaves the others and forms a cluster by itself.
#pragma once

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/launch_options.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/log_storage.hpp"

#include "assembly/admission.hpp"
#include "assembly/identity.hpp"

namespace raftkit::assembly {

/// Returns whether this start forms a new cluster, by --force-new-cluster or by a planned recovery.
/// If the old cluster has neither a quorum nor a successor, it records that as replaced, and
/// otherwise it drops the plan. Errors: invalid_option, if the flag would split a quorum, or make a
/// second successor · those of the log and of Disk.
[[nodiscard]] Result<bool> may_split(storage::Disk& disk,
                                     LogStorage& log_store,
                                     const Identity& identity,
                                     const LaunchOptions& launch,
                                     StartPort& port);

/// Makes the member the only one in `log_store`, and gives `identity` a new cluster ID, also on
/// disk. Errors: those of
/// driver::plan_to_survive(), of the disk and of the log.
[[nodiscard]] Result<void> force_new_cluster(storage::Disk& disk,
                                             LogStorage& log_store,
                                             Identity& identity,
                                             bool has_sessions,
                                             const LaunchOptions& launch,
                                             StartPort& port);

/// Makes the next start force a new cluster. `last` is the end of the member's log.
[[nodiscard]] Result<void> plan_recovery(storage::Disk& disk,
                                         const std::string& data_directory,
                                         Index last);

}  // namespace raftkit::assembly
