// The connection state of the other members.
#pragma once

#include <algorithm>
#include <cstdint>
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

/// Tracks which peers are connected, which members have an address other than the one in the
/// membership, and which members no longer know this node.
///
/// Owner: driver.
class Contacts {
 public:
  Contacts(NodeId self, const Membership& membership)
      : self_(self), was_member_(membership.contains(self)) {}

  /// Records that a peer is connected. `report` may give an address that differs from the one in
  /// `membership`.
  void connected(const PeerReport& report, const Membership& membership);
  void disconnected(NodeId peer) { connected_.erase(peer); }
  [[nodiscard]] const std::set<NodeId>& connected() const { return connected_; }

  /// Returns a connected member whose new peer URLs the membership should record, and those URLs.
  [[nodiscard]] std::optional<std::pair<NodeId, std::vector<std::string>>> next_move(
      const Membership& membership);

  /// Records whether this node has ever been a member. Until it has, a refusal may only mean that
  /// it has not been added yet.
  void members_are(const Membership& membership) {
    was_member_ = was_member_ || membership.contains(self_);
  }
  [[nodiscard]] bool was_member() const { return was_member_; }
  /// Returns whether a connected member has moved, which next_move() will look into.
  [[nodiscard]] bool has_move() const {
    return std::any_of(moved_.begin(), moved_.end(), [this](const auto& move) {
      return connected_.contains(move.first);
    });
  }
  /// Records that `peer` refuses this node as unknown. Returns true if a majority of the other
  /// voters do so, which means that they have removed this node.
  [[nodiscard]] bool dismissed(NodeId peer, const Membership& membership);

  /// Records that a quorum has counted this node after a member had refused it as unknown. Once can
  /// be a race with its addition. After the second time, the node insists until `deadline`.
  void wrongly_dismissed(std::uint64_t now, std::uint64_t deadline) {
    if (now < std::exchange(doubts_until_, deadline)) insists_until_ = deadline;
  }
  /// Returns whether this node claims the newest membership in its calls, so that it is let in.
  [[nodiscard]] bool insists(std::uint64_t now) const { return now < insists_until_; }

  /// Records that `peer` has found another process at this member's address. Returns true if that
  /// is not only because `peer` has missed a move.
  [[nodiscard]] bool is_duplicate(NodeId peer, const Member& self, const Membership& membership);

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
  std::uint64_t doubts_until_ = 0;   // in ticks
  std::uint64_t insists_until_ = 0;  // in ticks
};

}  // namespace raftkit::driver
