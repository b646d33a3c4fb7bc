// Whether addresses can be bound, before anything is written.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::assembly {

/// Binds and lets go again. Errors: address_unavailable, with the address and the reason.
[[nodiscard]] Result<void> probe_listen_urls(std::span<const std::string> urls);

/// Whether `host` is an IP address of this machine. Names are not looked up.
[[nodiscard]] bool is_own_address(const std::string& host);

/// A config::HostLookup that asks the system's resolver. Blocks.
[[nodiscard]] std::vector<std::string> addresses_of_host(const std::string& host);

}  // namespace raftkit::assembly
