#include "hub/peers.hpp"

#include <algorithm>

namespace raftkit::hub {

void Peers::set(const Membership& membership, std::vector<PeerAddress> members, Links& links) {
  std::vector<Peer> peers;
  peers.reserve(members.size());
  for (PeerAddress& address : members) {
    const NodeId member = address.node;
    const Member* described = membership.find(member);
    address.node = described != nullptr ? described->host_id() : host_of(member);
    const Peer* known = find(member);
    const bool is_same = known != nullptr && known->host.node == address.node;
    peers.push_back(
        {member, std::move(address), is_same && known->is_absent, is_same && known->is_connected});
  }
  const auto is_unchanged = [](const std::vector<Peer>& list, const Peer& peer) {
    return std::any_of(list.begin(), list.end(), [&](const Peer& each) {
      return each.member == peer.member && each.host == peer.host;
    });
  };
  for (const Peer& peer : peers_) {
    if (!is_unchanged(peers, peer)) links.release(peer.host);
  }
  for (const Peer& peer : peers) {
    if (!is_unchanged(peers_, peer)) links.use(peer.host);
  }
  peers_ = std::move(peers);
}

bool Peers::note_sender(NodeId member, NodeId host) {
  if (const Peer* peer = find(member)) return peer->host.node == host;
  std::erase_if(visitors_, [member](const auto& each) { return each.first == member; });
  if (visitors_.size() >= kMostVisitors) visitors_.erase(visitors_.begin());
  visitors_.emplace_back(member, host);
  return true;
}

NodeId Peers::host_of(NodeId member) const {
  if (const Peer* peer = find(member)) return peer->host.node;
  for (const auto& [visitor, host] : visitors_) {
    if (visitor == member) return host;
  }
  return member;
}

const Peer* Peers::find(NodeId member) const {
  const auto at = std::ranges::find(peers_, member, &Peer::member);
  return at == peers_.end() ? nullptr : &*at;
}

Peer* Peers::find(NodeId member) {
  const auto at = std::ranges::find(peers_, member, &Peer::member);
  return at == peers_.end() ? nullptr : &*at;
}

std::vector<NodeId> Peers::strangers() const {
  std::vector<NodeId> members;
  for (const auto& [visitor, host] : visitors_) {
    if (find(visitor) == nullptr) members.push_back(visitor);
  }
  return members;
}

bool Peers::has_member_on(NodeId host) const {
  return std::any_of(
      peers_.begin(), peers_.end(), [host](const Peer& peer) { return peer.host.node == host; });
}

}  // namespace raftkit::hub
