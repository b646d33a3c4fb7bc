// The peer port's HTTP endpoints GET /version and GET /members, as in etcd. Does no I/O.
#pragma once

#include <string>

#include "raftkit/membership.hpp"
#include "raftkit/tcp_transport.hpp"

#include "base/heritage.hpp"
#include "transport/http/http.hpp"

namespace raftkit::transport {

struct PageContent {
  std::string version_json;
  ClusterId cluster;
  MembershipPtr membership;           ///< null: not known yet
  std::string client_urls_attribute;  ///< of a member, shown as clientURLs; several with commas
  NodeId host = {};                   ///< 0 unless a host answers
  std::vector<std::string> own_urls = {};
  std::string greeting = {};
  base::Heritage heritage = {};
};

/// All that GET /members says.
struct PeerAnswer : RemoteCluster {
  base::Heritage heritage = {};
};

/// The page, or the error page, for a request that is no upgrade.
[[nodiscard]] HttpResponse answer(const HttpRequest& request, const PageContent& content);

[[nodiscard]] HttpRequest members_request(const std::string& host);

/// The inverse of GET /members. Errors: malformed · peer_unreachable: 502 to 504 ·
/// protocol_mismatch: any other answer but 200.
[[nodiscard]] Result<PeerAnswer> read_members(const HttpResponse& response,
                                              std::string_view client_urls_attribute);

}  // namespace raftkit::transport
