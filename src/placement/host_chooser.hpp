// The choice of the host that gets the next call to one group.
#pragma once

#include <cstddef>
#include <vector>

#include "placement/messages.hpp"

namespace raftkit::placement {

/// It asks the local replica if that is current, then the leader, and then the other voters. A host
/// that has refused gets its next turn when all have refused, or when a call has succeeded. Owner:
/// the router.
class HostChooser {
 public:
  /// What a host knows at the moment of a call.
  struct View {
    NodeId self;  ///< or 0 for a client outside the cluster
    bool is_local_current = false;
    NodeId local_leader = {};            ///< the host that the local replica follows, or 0
    std::vector<NodeId> voters = {};     ///< in the list of hosts
    std::vector<NodeId> reachable = {};  ///< all other hosts that answer
  };

  /// Returns whether a current local replica gets the call, so that choose() is needless.
  [[nodiscard]] bool is_direct() const { return refusers_.empty(); }
  /// Returns `view.self` if no other host can be reached.
  [[nodiscard]] NodeId choose(const View& view);
  void learn(NodeId host, const Outcome& outcome);
  /// Returns the host that a replica has last named as the leader, or 0.
  [[nodiscard]] NodeId leader() const { return leader_; }

 private:
  NodeId leader_;
  std::vector<NodeId> refusers_;  // in this round
  std::size_t rounds_ = 0;        // that have failed since the last success
};

}  // namespace raftkit::placement
