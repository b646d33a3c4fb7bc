// Finds the hosts behind URLs that may each stand for many, such as the name of a headless Service.
#pragma once

#include <stop_token>

#include "assembly/admission.hpp"
#include "placement/site.hpp"

namespace raftkit::assembly {

struct FoundHost {
  ClusterId cluster;
  PeerAddress address;  ///< with the host's own peer URLs
};

/// Asks each address of each URL, and blocks for up to a second for each.
[[nodiscard]] std::vector<FoundHost> find_hosts(const std::vector<std::string>& urls,
                                                const PeerAccess& peers,
                                                const std::stop_token& stop = {});
/// Returns the addresses of those that belong to `cluster`.
[[nodiscard]] std::vector<PeerAddress> hosts_of(ClusterId cluster,
                                                const std::vector<FoundHost>& found);
/// Returns a function that does both on a thread of its own.
[[nodiscard]] placement::FindHosts searching(std::vector<std::string> urls,
                                             PeerAccess peers,
                                             ClusterId cluster);

}  // namespace raftkit::assembly
