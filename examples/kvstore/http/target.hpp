// What an HTTP/1.1 request asks for.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvstore {

/// The path in a request's target, decoded and without its query. Proxies name the host, too, as in
/// "http://host:2379/health". Empty: it cannot be decoded.
[[nodiscard]] std::optional<std::string> path_of(std::string_view target);

/// What `query`, as in "exclude=a&exclude=b&verbose", says about `name`; an empty text where it has
/// no value. What cannot be decoded is left out.
[[nodiscard]] std::vector<std::string> query_values(std::string_view query, std::string_view name);

}  // namespace kvstore
