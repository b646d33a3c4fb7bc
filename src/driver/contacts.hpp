// What the connections to the other members tell.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/transport.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// Owns who is connected, which members are elsewhere than the membership says, and which of them
/// do not know this node any more.
///
/// Owner: driver.
class Contacts {
 public:
  Contacts(NodeId self, const Membership& membership)
      : self_(self), was_member_(membership.contains(self)) {}

  /// `report` says that a peer is connected, and perhaps that it is not where `membership` has it.
  void connected(const PeerReport& report, const Membership& membership);
  void disconnected(NodeId peer) { connected_.erase(peer); }
  [[nodiscard]] const std::set<NodeId>& connected() const { return connected_; }

  /// A member whose address the membership should have, with that.
  [[nodiscard]] std::optional<std::pair<NodeId, std::vector<std::string>>> next_move(
      const Membership& membership);

  /// Until it has been a member, this node may be one that is still to be added.
  void members_are(const Membership& membership) {
    was_member_ = was_member_ || membership.contains(self_);
  }
  /// `peer` refuses this node because it does not know it. True: so do most, because they have
  /// removed it.
  [[nodiscard]] bool dismissed(NodeId peer, const Membership& membership);

 private:
  struct Move {
    std::vector<std::string> from;
    std::vector<std::string> to;
  };

  NodeId self_;
  std::set<NodeId> connected_;
  std::map<NodeId, Move> moved_;
  bool was_member_;
  std::set<NodeId> dismissed_by_;
};

}  // namespace raftkit::driver
