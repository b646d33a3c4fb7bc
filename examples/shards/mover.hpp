// Moves replicas until the members of each group are on the hosts that the placement wants.
#pragma once

#include <algorithm>
#include <set>
#include <utility>

#include "replicas.hpp"

namespace shards {

/// The leader of a group derives each step from the group's membership and its record alone. After
/// an error, a crash or an election, the next leader takes the step that is due then.
/// Owner: the main thread.
class Mover {
 public:
  Mover(Replicas& replicas, const Placement& placement)
      : replicas_(replicas), placement_(placement) {}

  /// Takes one step in each group that this host leads and that needs one.
  void tick() {
    for (GroupId group{1}; group.value <= placement_.groups(); ++group.value) {
      Replica* replica = replicas_.find(group);
      if (replica == nullptr || busy_.contains(group)) continue;
      const raftkit::NodeStatus status = replica->node->status();
      if (status.role == raftkit::Role::leader) step(group, *replica->node, status);
    }
  }

 private:
  /// A learner that lacks at most this many entries will not hold up commits as a voter.
  static constexpr std::uint64_t kMaxLag = 100;

  /// Returns a completion handler. The group takes no other step until it is called.
  auto until_done(GroupId group) {
    busy_.insert(group);
    return [this, group](const auto&... /*outcome*/) { busy_.erase(group); };
  }

  void step(GroupId group, raftkit::Node& node, const raftkit::NodeStatus& status) {
    const Record& record = placement_.of(group);
    const raftkit::Membership& membership = *status.membership;
    if (members_by_host(membership) != record.members) return report(group, node, record);
    if (membership.is_joint()) return;  // raftkit ends the joint phase.
    for (const NodeId learner : membership.learners) {
      // A deposed leader may have added it for a move that is long over.
      if (!record.wanted.contains(membership.find(learner)->host_id()))
        return node.async_remove(learner, until_done(group));
      if (has_caught_up(learner, status))
        return node.async_change_membership(swap_in(learner, record), until_done(group));
    }
    for (const NodeId host : record.wanted) {
      auto place = record.members.contains(host) ? std::nullopt : replicas_.describe(host);
      if (!place) continue;
      place->id = host;
      return node.async_add_learner(*place, until_done(group));
    }
  }

  /// Writes the group's members into its record, which makes the hosts start and erase replicas.
  /// The read index makes the membership at least as new as the one in `record`.
  void report(GroupId group, raftkit::Node& node, const Record& record) {
    node.async_read_index([this, group, record, done = until_done(group)](
                              raftkit::error_code failed, raftkit::Index) {
      const Replica* replica = replicas_.find(group);
      if (failed || replica == nullptr) return done();
      Record changed = record;
      changed.members = members_by_host(*replica->node->status().membership);
      replicas_.find(kPlacementGroup)
          ->node->async_propose(update_command(group, record, std::move(changed)), done);
    });
  }

  static std::map<NodeId, NodeId> members_by_host(const raftkit::Membership& membership) {
    std::map<NodeId, NodeId> members;
    for (const raftkit::Member& member : membership.members)
      members[member.host_id()] = member.id;
    return members;
  }

  static bool has_caught_up(NodeId learner, const raftkit::NodeStatus& status) {
    return std::any_of(status.followers.begin(), status.followers.end(), [&](const auto& each) {
      return each.node == learner && each.connected &&
             each.state == raftkit::ProgressState::replicate &&
             each.match + kMaxLag >= status.commit;
    });
  }

  /// Returns the joint change that promotes `learner` and removes the member that is not wanted.
  /// Both must still be members, so that a change that arrives late has no effect.
  static raftkit::MembershipChange swap_in(NodeId learner, const Record& record) {
    raftkit::MembershipChange change;
    change.steps.push_back({raftkit::MemberOperation::make_voter, {learner}, true});
    for (const auto& [host, member] : record.members) {
      if (!record.wanted.contains(host))
        change.steps.push_back({raftkit::MemberOperation::remove, {member}, true});
    }
    return change;
  }

  Replicas& replicas_;
  const Placement& placement_;
  std::set<GroupId> busy_;
};

}  // namespace shards
