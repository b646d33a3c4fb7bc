// Which histories a recovery or a restore replaces, and whether it may do so.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"

#include "assembly/identity.hpp"
#include "assembly/start_port.hpp"
#include "transport/tcp/predecessors.hpp"

namespace raftkit::assembly {

/// Returns the URLs of members with which this one has a quorum, or none. A member that refuses the
/// question counts, and an empty one does not. It blocks for a second for each URL that is silent.
[[nodiscard]] std::vector<std::string> find_quorum(const Membership& known,
                                                   const Identity& identity,
                                                   StartPort& port);

/// Returns the predecessors that the data directory has recorded.
[[nodiscard]] std::vector<transport::Predecessor> read_predecessors(
    storage::Disk& disk, const std::string& data_directory);

/// Adds the members of a cluster that this member leaves by force. Errors: those of Disk.
[[nodiscard]] Result<void> record_recovery(storage::Disk& disk,
                                           const std::string& data_directory,
                                           ClusterId left,
                                           const Membership& members);

enum class SourceKind : std::uint8_t { members, hosts };

/// At a first start, records the members of the backup's `source` if this one takes over a peer URL
/// of theirs, and otherwise none. Without a backup, `source` is empty. Errors: invalid_option, if
/// it takes one over while they have a quorum · those of Disk and of StartPort::listen().
[[nodiscard]] Result<void> record_restore(storage::Disk& disk,
                                          const config::MemberOptions& options,
                                          const Membership& source,
                                          SourceKind kind,
                                          StartPort& port);

}  // namespace raftkit::assembly
