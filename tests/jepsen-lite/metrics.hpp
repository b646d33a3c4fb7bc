// Reads one value from a member's /metrics page.
#pragma once

#include <optional>
#include <string>

namespace raftkit::jepsen {

/// `endpoint` is an IPv4 address and a port, and `name` is a metric without labels. `token` is
/// empty while auth is off. Returns nothing if the member does not answer within a second, or if
/// the page lacks the metric.
[[nodiscard]] std::optional<double> read_metric(const std::string& endpoint,
                                                const std::string& name,
                                                const std::string& token);

}  // namespace raftkit::jepsen
