// The parts of launch() that differ for a witness: the checks of its role, and its small settings.
#pragma once

#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/node.hpp"
#include "raftkit/tcp_transport.hpp"

#include "assembly/identity.hpp"
#include "assembly/log_kinds.hpp"

namespace raftkit::assembly {

/// Checks at a restart that --witness is as it was at the first start. Errors: invalid_option.
[[nodiscard]] Result<void> check_stored_role(const Identity& identity,
                                             const config::MemberOptions& options);

/// Checks that member `id` of a running cluster can start in the role that --witness gives it.
/// Errors: invalid_option.
[[nodiscard]] Result<void> check_added_role(const Membership& members,
                                            NodeId id,
                                            const config::MemberOptions& options);

/// Checks at the first start of a witness that no data member has left its state in the data
/// directory. Errors: invalid_option.
[[nodiscard]] Result<void> check_no_state(storage::Disk& disk, const std::string& data_dir);

/// These two lower the settings so that a witness needs only a few MiB of disk space and memory.
void shrink_for_witness(LogSettings& log);
void shrink_for_witness(NodeOptions& node);

}  // namespace raftkit::assembly
