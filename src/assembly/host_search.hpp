// Finds the hosts behind URLs that may each stand for many, such as the name of a headless Service.
#pragma once

#include <stop_token>

#include "assembly/admission.hpp"
#include "placement/site.hpp"

namespace raftkit::assembly {

using placement::FoundHost;

/// Asks each address of each URL, and blocks for up to a second for each.
[[nodiscard]] std::vector<FoundHost> find_hosts(const std::vector<std::string>& urls,
                                                const PeerAccess& peers,
                                                const std::stop_token& stop = {});
/// Returns a function that does so on a thread of its own.
[[nodiscard]] placement::FindHosts searching(std::vector<std::string> urls, PeerAccess peers);

}  // namespace raftkit::assembly
