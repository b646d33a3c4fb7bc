// A check of callers is in force, or the start is refused.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "raftkit/config_tls.hpp"

namespace raftkit::config {

/// The heading of the options that guard a port.
inline constexpr std::string_view kSecurityGroup = "Security";

/// Refuses a URL that would bypass `guard`, an option that asks callers for a certificate. A URL
/// without TLS is allowed only on this machine, and beside one with TLS. Errors: invalid_option.
[[nodiscard]] Result<void> check_no_bypass(const std::string& guard,
                                           std::string_view listen_option,
                                           std::span<const Url> urls);

/// Compares what `port` asks of callers with whom `urls` would let in. Errors: invalid_option.
[[nodiscard]] Result<void> check_guard(PortUse use,
                                       const PortTls& port,
                                       std::string_view listen_option,
                                       std::span<const Url> urls);

}  // namespace raftkit::config
