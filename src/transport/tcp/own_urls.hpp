// The peer URLs that this node advertises in its handshakes.
#pragma once

#include <string>
#include <vector>

#include "raftkit/membership.hpp"

#include "transport/http/handshake.hpp"

namespace raftkit::transport {

/// Chooses between the URLs that the node was started with and those that the membership records.
/// The former are announced as a move only until the membership has had one of them. Whatever the
/// membership says after that is newer, so a node never takes back an operator's update.
///
/// Owner: the transport's executor.
class OwnUrls {
 public:
  OwnUrls() = default;
  /// `may_be_new`: see TcpTransportOptions::announces_move.
  OwnUrls(const LocalIdentity& self, bool may_be_new);

  /// Call it whenever the membership may have changed. Null: it is not known yet.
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
