// The blocking request GET /members to one peer port.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "raftkit/stream.hpp"
#include "raftkit/tcp_transport.hpp"

#include "transport/http/peer_pages.hpp"

namespace raftkit::transport {

/// The arguments of fetch_members() that hold for each URL.
struct MembersRequest {
  std::chrono::milliseconds timeout;
  std::string_view client_urls_attribute;
  NameLookup look_up;
  std::shared_ptr<Tls> tls;
  std::shared_ptr<Tunnel> tunnel;
};

/// Errors: malformed or protocol_mismatch, if a process has answered with something else · any
/// other, if none has answered.
[[nodiscard]] Result<PeerAnswer> ask_members(const std::string& url, const MembersRequest& how);

}  // namespace raftkit::transport
