// What an operator can do about a problem now. No remedy has a command that can lose data.
#pragma once

#include "control/cluster_view.hpp"

namespace raftkit::control {

/// Returns what keeps a replica from leaving the host, or null.
[[nodiscard]] const placement::Obstacle* lack_of_target(const placement::Overview& overview,
                                                        NodeId host);

/// An empty remedy stands for the usual advice of the problem's kind. Owner: one diagnosis.
class Remedies {
 public:
  explicit Remedies(const ClusterView& view) : view_(view) {}

  [[nodiscard]] Remedy for_missing_founding(GroupId id) const;
  [[nodiscard]] Remedy for_lost_quorum(const GroupView& group) const;
  [[nodiscard]] Remedy for_too_few(GroupId id) const;
  [[nodiscard]] Remedy for_missing_replica(GroupId id, NodeId host) const;
  [[nodiscard]] Remedy for_replica(Code code, GroupId id, NodeId host) const;
  [[nodiscard]] Remedy for_unreachable(NodeId id, const std::vector<GroupId>& groups) const;
  [[nodiscard]] Remedy for_lack_of_target(const placement::Obstacle& obstacle) const;
  [[nodiscard]] Remedy for_pause() const;
  [[nodiscard]] Remedy for_cordon(NodeId host) const;

 private:
  [[nodiscard]] Result<void> permission_for(std::string_view verb) const;
  [[nodiscard]] Remedy command(const std::string& lead,
                               std::string words,
                               std::optional<GroupId> group,
                               NodeId host) const;
  [[nodiscard]] Remedy removal(const std::string& lead, GroupId id, NodeId host) const;
  [[nodiscard]] Remedy for_placed_host(NodeId id, const std::string& lead) const;
  [[nodiscard]] std::string another_host() const;
  [[nodiscard]] const placement::Obstacle* find(placement::Obstacle::Kind kind) const;
  [[nodiscard]] bool can_change_list() const;

  const ClusterView& view_;
};

}  // namespace raftkit::control
