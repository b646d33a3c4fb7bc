// Access control for HTTP requests by their Host and Origin headers (CORS).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config.hpp"

namespace kvstore {

/// Implements --host-whitelist and --cors. Immutable.
class HttpAccess {
 public:
  HttpAccess() = default;  ///< Allows all hosts and origins.
  /// An empty list allows all hosts or all origins. A "*" among `hosts` also allows all hosts.
  HttpAccess(std::vector<std::string> hosts, std::vector<raftkit::config::Url> origins);

  /// Whether the Host header `host`, which may have a port, is allowed. This protects against DNS
  /// rebinding, where the header has the name of the attacker's site.
  [[nodiscard]] bool admits(std::string_view host) const;
  /// Returns the value of Access-Control-Allow-Origin for a request from `origin`. An empty string
  /// means that only same-origin pages may read the response.
  [[nodiscard]] std::string allowed_origin(std::string_view origin) const;
  /// Whether a web page from `origin` may open a WebSocket to this server, which it calls `host`.
  /// Clients other than browsers send no origin, or the server's own.
  [[nodiscard]] bool admits_page(std::string_view origin, std::string_view host) const;

 private:
  std::vector<std::string> hosts_;
  std::vector<std::string> origins_;
};

}  // namespace kvstore
