// etcd's safety checks for adding, removing, updating and promoting members.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/membership_change.hpp"

#include "grpc/status.hpp"
#include "rpc/member_progress.hpp"

namespace kvstore {

/// The result of a check: a membership change, or the reason why it is refused.
struct Reconfiguration {
  Status refusal;
  raftkit::MembershipChange change = {};
};

/// The current membership, and the members that answered the progress poll.
struct ClusterView {
  const raftkit::Membership& membership;
  const MemberProgress& present;
  /// Whether a change that could cost the cluster its quorum is refused.
  bool is_strict = true;
  std::size_t max_learners = 1;
};

/// Plans to add a member at `peer_urls`, which must come from normalised().
[[nodiscard]] Reconfiguration add_member(const ClusterView& cluster_view,
                                         raftkit::NodeId id,
                                         std::vector<std::string> peer_urls,
                                         bool learns);
[[nodiscard]] Reconfiguration remove_member(const ClusterView& cluster_view, raftkit::NodeId id);
[[nodiscard]] Reconfiguration update_member(const ClusterView& cluster_view,
                                            raftkit::NodeId id,
                                            std::vector<std::string> peer_urls);
/// Plans to promote a learner, which must have nearly caught up with the index `newest`.
[[nodiscard]] Reconfiguration promote_member(const ClusterView& cluster_view,
                                             raftkit::NodeId id,
                                             raftkit::Index newest);

/// Returns the URLs in the form in which members store them: parsed as on the command line, and
/// sorted. Returns an empty list if peers could not connect to one of them.
[[nodiscard]] std::vector<std::string> normalised(const std::vector<std::string>& peer_urls);

}  // namespace kvstore
