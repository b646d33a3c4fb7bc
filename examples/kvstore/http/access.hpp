// Which hosts and which pages of other sites may be named in HTTP requests.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config.hpp"

namespace kvstore {

/// --host-whitelist and --cors. Immutable.
class HttpAccess {
 public:
  HttpAccess() = default;  ///< admits all
  /// None of either, or "*" among the hosts: all of them.
  HttpAccess(std::vector<std::string> hosts, std::vector<raftkit::config::Url> origins);

  /// `host` as a request names the server, perhaps with a port. A page that has its name point to
  /// this server names itself there.
  [[nodiscard]] bool admits(std::string_view host) const;
  /// What a browser is told: the pages of which site may read the answer. Empty: none but the
  /// server's own.
  [[nodiscard]] std::string allowed_origin(std::string_view origin) const;
  /// Whether a page of `origin` may open a WebSocket to this server, which it names `host`.
  /// Programs other than browsers send no origin, or the server's own.
  [[nodiscard]] bool admits_page(std::string_view origin, std::string_view host) const;

 private:
  std::vector<std::string> hosts_;
  std::vector<std::string> origins_;
};

}  // namespace kvstore
