// etcd's rules for who may come and go.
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

/// What a request comes to: a change, or why there is none.
struct Reconfiguration {
  Status refusal;
  raftkit::MembershipChange change = {};
};

/// The members as they are, and who of them answers.
struct ClusterView {
  const raftkit::Membership& membership;
  const MemberProgress& present;
  /// Whether a change that could cost the cluster its majority is refused.
  bool is_strict = true;
  std::size_t max_learners = 1;
};

/// A new member at `peer_urls`, which are normalised() ones.
[[nodiscard]] Reconfiguration add_member(const ClusterView& cluster_view,
                                         raftkit::NodeId id,
                                         std::vector<std::string> peer_urls,
                                         bool learns);
[[nodiscard]] Reconfiguration remove_member(const ClusterView& cluster_view, raftkit::NodeId id);
[[nodiscard]] Reconfiguration update_member(const ClusterView& cluster_view,
                                            raftkit::NodeId id,
                                            std::vector<std::string> peer_urls);
/// Has a learner vote that has nearly as much as `newest`.
[[nodiscard]] Reconfiguration promote_member(const ClusterView& cluster_view,
                                             raftkit::NodeId id,
                                             raftkit::Index newest);

/// As members are known by them: each as a member would read it from its command line, ascending.
/// Empty: others could not reach one of them.
[[nodiscard]] std::vector<std::string> normalised(const std::vector<std::string>& peer_urls);

}  // namespace kvstore
