// The other members of one group, and the hosts on which they run.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/transport.hpp"

#include "hub/links.hpp"

namespace raftkit::hub {

struct Peer {
  NodeId member;
  PeerAddress host;
  bool is_absent = false;     ///< its host has said that it does not run there
  bool is_connected = false;  ///< what the driver was told last
  bool has_refused = false;   ///< it has said that this replica is no member any more
};

/// Translates between member IDs, which the driver uses, and host IDs, which the transport uses.
///
/// Owner: replica.
class Peers {
 public:
  /// Replaces the peers by `members`, which are the driver's, and tells `links` of their hosts.
  void set(const Membership& membership, std::vector<PeerAddress> members, Links& links);

  /// Records that `member` has sent something from `host`. A node must answer a leader that it does
  /// not know yet. Returns false if that member runs on another host.
  [[nodiscard]] bool note_sender(NodeId member, NodeId host);

  [[nodiscard]] NodeId host_of(NodeId member) const;
  [[nodiscard]] const Peer* find(NodeId member) const;
  [[nodiscard]] Peer* find(NodeId member);
  [[nodiscard]] bool has_member_on(NodeId host) const;
  /// Returns the senders that are not among the members that this replica knows.
  [[nodiscard]] std::vector<NodeId> strangers() const;
  [[nodiscard]] std::vector<Peer>& all() { return peers_; }
  [[nodiscard]] const std::vector<Peer>& all() const { return peers_; }

 private:
  static constexpr std::size_t kMostVisitors = 8;

  std::vector<Peer> peers_;
  std::vector<std::pair<NodeId, NodeId>> visitors_;  // member and host; the newest last
};

}  // namespace raftkit::hub
