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

/// Checks that this member and those that answer are no quorum. It blocks for a second for each URL
/// that is silent. Errors: invalid_option · those of the log.
[[nodiscard]] Result<void> check_quorum_is_lost(LogStorage& log_store,
                                                const Identity& identity,
                                                StartPort& port);

/// Makes the member the only one in `log_store`, and gives `identity` a new cluster ID, also on
/// disk. Errors: those of
/// driver::plan_to_survive(), of the disk and of the log.
[[nodiscard]] Result<void> force_new_cluster(storage::Disk& disk,
                                             LogStorage& log_store,
                                             Identity& identity,
                                             bool has_sessions,
                                             const LaunchOptions& launch);

/// Makes the next start force a new cluster. `last` is the end of the member's log.
[[nodiscard]] Result<void> plan_recovery(storage::Disk& disk,
                                         const std::string& data_directory,
                                         Index last);
/// The plan is void if the log has grown since, because the member has had a leader then.
[[nodiscard]] bool is_recovery_planned(storage::Disk& disk,
                                       const std::string& data_directory,
                                       LogStorage& log_store);

}  // namespace raftkit::assembly
