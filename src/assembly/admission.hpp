// Who a new member is in a cluster that runs already.
#pragma once

#include <chrono>
#include <string>

#include "raftkit/config_cluster.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tcp_transport.hpp"
#include "raftkit/types.hpp"

namespace raftkit::assembly {

/// What the others gave a member when it was added.
struct Admission {
  ClusterId cluster;
  NodeId member;

  friend bool operator==(const Admission&, const Admission&) = default;
};

/// What the first member of `described` says that answers and is not `self`. Blocks for at most
/// `timeout` per URL. Errors: peer_unreachable, with what became of each URL.
[[nodiscard]] Result<RemoteCluster> ask_the_others(const config::InitialCluster& described,
                                                   const config::ClusterMember& self,
                                                   std::chrono::milliseconds timeout,
                                                   const TlsOptions& tls = {});

/// Which member of `cluster` is expected at the URLs of `self`. Errors: invalid_option: none.
[[nodiscard]] Result<Admission> find_admission(const RemoteCluster& cluster,
                                               const config::ClusterMember& self,
                                               const std::string& admin_tool = {});

/// Whether member `id` may begin without data: `cluster` has not heard of it yet. Otherwise it
/// would vote again for terms in which it has voted. `missing` is what it should have. If it has,
/// blocks for at most `timeout` per URL of that member, to see whether it runs there. Errors:
/// store_mismatch.
[[nodiscard]] Result<void> check_never_started(const RemoteCluster& cluster,
                                               NodeId id,
                                               const std::string& missing,
                                               std::chrono::milliseconds timeout,
                                               const TlsOptions& tls);

}  // namespace raftkit::assembly
