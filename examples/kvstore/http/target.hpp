// Parsers for the path and the query string of an HTTP request.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvstore {

/// Returns the decoded path of a request target without its query, or nothing if it cannot be
/// decoded. Proxies also send the host, as in "http://host:2379/health".
[[nodiscard]] std::optional<std::string> path_of(std::string_view target);

/// Returns the values of the parameter `name` in `query`, such as "exclude=a&exclude=b&verbose". A
/// parameter without a value gives an empty string. Values that cannot be decoded are skipped.
[[nodiscard]] std::vector<std::string> query_values(std::string_view query, std::string_view name);

}  // namespace kvstore
