// Finds the hosts behind URLs that may each stand for many, such as the name of a headless Service.
#pragma once

#include <stop_token>

#include "raftkit/config_member.hpp"

#include "assembly/start_port.hpp"
#include "placement/local_host.hpp"

namespace raftkit::assembly {

using placement::FoundHost;

/// Asks each address of each URL, and blocks for up to a second for each.
[[nodiscard]] std::vector<FoundHost> find_hosts(const std::vector<std::string>& urls,
                                                StartPort& port,
                                                const std::stop_token& stop = {});
/// Returns a function that does so on a thread of its own.
[[nodiscard]] placement::FindHosts searching(std::vector<std::string> urls,
                                             std::shared_ptr<StartPort> port);

struct FoundCluster {
  std::optional<ClusterId> id;  ///< Without one, the host founds, or fails to join.
  std::vector<PeerAddress> hosts = {};
  bool has_listened = false;  ///< for the whole time, and no cluster has called
};

/// Decides which cluster the empty directory of a placed host joins, by the answers at `urls`.
/// Errors: cluster_mismatch · those of StartPort::listen().
[[nodiscard]] Result<FoundCluster> find_cluster(const config::MemberOptions& options,
                                                const std::vector<std::string>& urls,
                                                const placement::ServiceMark& own,
                                                StartPort& port,
                                                LogSink& log);

}  // namespace raftkit::assembly
