// The addresses of peers that this node's membership does not list yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/transport.hpp"

namespace raftkit::driver {

/// A peer with a newer membership may be unknown to this node, or may have a new address. This
/// class keeps the addresses of such peers, and computes the peer list for the transport, which
/// connects to them as well as to the members.
///
/// Owner: driver.
class Strangers {
 public:
  explicit Strangers(NodeId self) : self_(self) {}

  /// Records `peer`, which knows a newer membership than `membership`.
  void note(const Introduction& peer, const Membership& membership);
  /// Forgets the peers whose membership this node has applied by now.
  void forget_up_to(Index dispatched);
  [[nodiscard]] bool contains(NodeId peer) const { return strangers_.contains(peer); }
  [[nodiscard]] bool is_empty() const { return strangers_.empty(); }

  /// Returns the peers to connect to, or nullopt if the list has not changed since the last call.
  [[nodiscard]] std::optional<std::vector<PeerAddress>> announce(const MembershipPtr& membership);
  /// Returns the membership of the last announce().
  [[nodiscard]] const MembershipPtr& announced() const { return announced_; }

 private:
  struct Stranger {
    Index knows_up_to;
    std::vector<std::string> peer_urls;
    std::uint64_t number = 0;  // in the order in which they came
  };
  static constexpr std::size_t kMost = 64;

  NodeId self_;
  std::map<NodeId, Stranger> strangers_;
  std::uint64_t next_number_ = 0;
  MembershipPtr announced_;
  bool are_announced_ = true;
};

}  // namespace raftkit::driver
