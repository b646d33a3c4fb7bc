// The way of one group's unreplicated requests to the other hosts.
#pragma once

#include <cstdint>
#include <utility>

#include "raftkit/group_transport.hpp"
#include "raftkit/request_transport.hpp"

#include "hub/peers.hpp"

namespace raftkit::runtime {

/// Translates member IDs into host IDs. Group 0 uses the calls that single Nodes know.
/// Owner: the strand.
class RequestRoute final : public RequestTransport {
 public:
  /// Each transport is null if it is not available.
  RequestRoute(GroupId group,
               const hub::Peers& peers,
               RequestTransport* requests,
               GroupTransport* groups)
      : group_(group), peers_(peers), requests_(requests), groups_(groups) {}

  void set_request_handler(RequestHandler& /*handler*/) override {}  // the engine dispatches

  Result<void> send_request(NodeId to, std::uint64_t id, Bytes request) override {
    if (!is_carried()) return Errc::not_supported;
    const hub::Peer* peer = peers_.find(to);
    if (peer == nullptr) return Errc::peer_not_found;
    if (group_ == GroupId{0})
      return requests_->send_request(peer->host.node, id, std::move(request));
    return groups_->send_group_request(group_, peer->host.node, id, std::move(request));
  }

  Result<void> send_reply(NodeId to, std::uint64_t id, Result<Bytes> reply) override {
    if (!is_carried()) return Errc::not_supported;
    if (group_ == GroupId{0})
      return requests_->send_reply(peers_.host_of(to), id, std::move(reply));
    return groups_->send_group_reply(group_, peers_.host_of(to), id, std::move(reply));
  }

  /// Returns the group's member on `host`, or `host` itself if there is none.
  [[nodiscard]] NodeId member_on(NodeId host) const {
    for (const hub::Peer& peer : peers_.all()) {
      if (peer.host.node == host) return peer.member;
    }
    return host;
  }

 private:
  [[nodiscard]] bool is_carried() const {
    return group_ == GroupId{0} ? requests_ != nullptr : groups_ != nullptr;
  }

  GroupId group_;
  const hub::Peers& peers_;
  RequestTransport* requests_;
  GroupTransport* groups_;
};

}  // namespace raftkit::runtime
