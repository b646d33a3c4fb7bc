// Access control for HTTP requests by their Host and Origin headers (CORS).
//
// Tier: expert.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config.hpp"

namespace raftkit {

namespace config {

/// Adds --cors and --host-whitelist. Both lists must outlive the table.
void add_http_access(OptionTable& table,
                     std::vector<std::string>& origins,
                     std::vector<std::string>& hosts);

}  // namespace config

/// Implements --host-whitelist and --cors. Immutable.
class HttpAccess {
 public:
  HttpAccess() = default;  ///< Allows all hosts, and no foreign origin.
  /// An empty list of `hosts`, or a "*" in it, allows all hosts. A "*" among `origins` allows all
  /// origins. `own_names` are the host names that this server advertises.
  HttpAccess(std::vector<std::string> hosts,
             std::vector<std::string> origins,
             std::vector<std::string> own_names = {});

  /// Whether the Host header `host`, which may have a port, is allowed. This protects against DNS
  /// rebinding, where the header has the name of the attacker's site.
  [[nodiscard]] bool admits(std::string_view host) const;
  /// Returns the value of Access-Control-Allow-Origin for a request from `origin`. An empty string
  /// means that only same-origin pages may read the response.
  [[nodiscard]] std::string allowed_origin(std::string_view origin) const;
  /// Whether a web page from `origin` may call this server, which it names `host`. Clients other
  /// than browsers send no origin, or the server's own. After a DNS rebinding a foreign page does
  /// the same, so the name must be one that a stranger cannot own.
  [[nodiscard]] bool admits_page(std::string_view origin, std::string_view host) const;

  /// The response to a request that is not allowed.
  struct Refusal {
    unsigned status = 0;  ///< 421 or 403
    std::string text;     ///< It names the option that would allow the request.
  };
  /// Applies both rules. With TLS any host is allowed, because the client has checked the
  /// certificate.
  [[nodiscard]] std::optional<Refusal> refusal(std::string_view origin,
                                               std::string_view host,
                                               bool is_encrypted) const;

 private:
  std::vector<std::string> hosts_;
  std::vector<std::string> origins_;
  std::vector<std::string> own_names_;
};

}  // namespace raftkit
