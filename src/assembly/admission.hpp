// Admission checks for a new member: its IDs in a running cluster, and whether it has run before.
#pragma once

#include <chrono>
#include <string>

#include "raftkit/config_cluster.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tcp_transport.hpp"
#include "raftkit/types.hpp"

#include "assembly/start_port.hpp"

namespace raftkit::assembly {

/// The IDs that the cluster assigned to a member when it was added.
struct Admission {
  ClusterId cluster;
  NodeId member;

  friend bool operator==(const Admission&, const Admission&) = default;
};

/// Fetches the membership from the first member of `described`, other than `self`, that answers.
/// Blocks for at most `timeout` per URL. Errors: peer_unreachable, with the failure of each URL.
[[nodiscard]] Result<PeerAnswer> ask_the_others(const config::InitialCluster& described,
                                                const config::ClusterMember& self,
                                                std::chrono::milliseconds timeout,
                                                StartPort& port);

/// Returns whether the cluster that has answered has committed something. A member's name is known
/// only from the log.
[[nodiscard]] bool is_founded(const RemoteCluster& answer);

/// The option from which a joining member learns of the cluster.
enum class JoinBy { initial_cluster, url };

/// Finds the member of `cluster` that has the peer URLs of `self`. Errors: invalid_option if there
/// is none.
[[nodiscard]] Result<Admission> find_admission(const RemoteCluster& cluster,
                                               const config::ClusterMember& self,
                                               const config::HostLookup& look_up,
                                               const std::string& admin_tool = {},
                                               JoinBy by = JoinBy::initial_cluster);

/// Checks that member `id` may start without data, which is so only if `cluster` has never seen it
/// run. Otherwise it could vote twice in one term. `missing` is the missing file, for the error
/// message. If the member has run before, this function blocks for at most `timeout` per URL of the
/// member to find out whether it is still running. Errors: store_mismatch.
[[nodiscard]] Result<void> check_never_started(const RemoteCluster& cluster,
                                               NodeId id,
                                               const std::string& missing,
                                               std::chrono::milliseconds timeout,
                                               StartPort& port);

}  // namespace raftkit::assembly
