// The peer URLs that this node advertises in its handshakes.
#pragma once

#include <string>
#include <vector>

#include "raftkit/membership.hpp"

#include "transport/http/handshake.hpp"

namespace raftkit::transport {

/// Chooses between the URLs that the node was started with and those that the membership records.
/// The node announces its configured URLs as a move only until the membership has recorded one of
/// them. Any later change of the membership is newer, so a node never reverts an operator's update.
///
/// Owner: the transport's executor.
class OwnUrls {
 public:
  OwnUrls() = default;
  /// `may_be_new`: see TcpTransportOptions::announces_move.
  OwnUrls(const LocalIdentity& self, bool may_be_new);

  /// Call it whenever the membership may have changed. `membership` is null if it is not known yet.
  void update(const MembershipPtr& membership);
  /// Sets the URL fields of `hello`.
  void advertise(Hello& hello) const;

 private:
  NodeId self_;
  std::vector<std::string> configured_;
  std::vector<std::string> recorded_;
  bool is_moving_ = false;
};

}  // namespace raftkit::transport
