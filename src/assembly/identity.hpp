// Who a data directory belongs to.
#pragma once

#include <string>
#include <vector>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit::assembly {

/// Written when a member has been initialised completely, and again only if it leaves its cluster
/// for a new one or becomes a host.
struct Identity {
  ClusterId cluster;
  NodeId member;
  StoreId store;
  StateMachineKind kind = StateMachineKind::in_memory;  ///< not stored for a host
  bool is_host = false;                                 ///< If so, `member` is the host's ID.
  std::vector<Member> founders = {};  ///< the IDs and peer URLs of a host's initial cluster
  bool is_witness = false;            ///< never for a host

  friend bool operator==(const Identity&, const Identity&) = default;
};

/// Durable on return.
[[nodiscard]] Result<void> write_identity(storage::Disk& disk,
                                          const std::string& path,
                                          const Identity& identity);
/// Errors: not_found · corrupt_data · io_error.
[[nodiscard]] Result<Identity> read_identity(storage::Disk& disk, const std::string& path);

/// Whether a member may have its data in `directory`, which need not exist. Changes nothing there,
/// and logs what else it finds where a member would begin. Errors: invalid_option: it holds the
/// data of etcd, or is the inside of a data directory.
[[nodiscard]] Result<void> check_directory(storage::Disk& disk,
                                           const std::string& directory,
                                           LogSink& log);

/// Whether the data directory of `options` is that of the member they name. Errors: invalid_option:
/// `identity` is that of another member of `cluster`.
[[nodiscard]] Result<void> check_owner(const Identity& identity,
                                       const config::InitialCluster& cluster,
                                       const config::MemberOptions& options);

}  // namespace raftkit::assembly
