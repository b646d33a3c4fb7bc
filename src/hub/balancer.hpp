// The member that should lead a group, by the ranks and the disks of the hosts.
#pragma once

#include <optional>

#include "hub/context.hpp"

namespace raftkit::hub {

class HostedReplica;

/// One replica's part in what Leaders describes. It only names successors to
/// driver::LeaderHandover. Owner: replica.
class Balancer {
 public:
  Balancer(Context& context, HostedReplica& replica) : context_(context), replica_(replica) {}

  void tick();
  /// Makes the replica a claimant if a new leader or new members call for it.
  void review();
  void consider_claim();
  void on_claim(const Notice& notice);

  /// Returns whether this replica may lead, and no available one that may lead outranks it.
  [[nodiscard]] bool ranks_first() const;
  [[nodiscard]] bool may_lead(NodeId node) const;
  [[nodiscard]] bool can_take_over(NodeId voter) const;
  /// Returns the voter to which this leader must hand over because of its host's disk, if any.
  [[nodiscard]] std::optional<NodeId> needed_successor() const;

 private:
  [[nodiscard]] bool outranks_leader() const;
  [[nodiscard]] bool is_long_heard(NodeId member) const;
  void note_rank();

  Context& context_;
  HostedReplica& replica_;
  NodeId leader_;  // This and the members are as of the last review().
  MembershipPtr members_;
  bool is_claimant_ = false;
};

}  // namespace raftkit::hub
