// Moves replicas until the members of each group are on the hosts that the placement wants.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "raftkit/host.hpp"

#include "placement.hpp"

namespace shards {

/// It acts in the groups that this host leads. After an error, a crash or an election, the next
/// leader makes the same call. Owner: the main thread.
class Mover {
 public:
  Mover(raftkit::Host& host, const Placement& placement) : host_(host), placement_(placement) {}

  void tick(const raftkit::Node& group_zero) {
    for (GroupId group{1}; group.value <= placement_.groups(); ++group.value) {
      const auto node = host_.find(group);
      if (node == nullptr || node->status().role != raftkit::Role::leader) continue;
      // Only a record with the group's present members is certainly not outdated.
      if (members_by_host(*node) != placement_.of(group).members) {
        report(group, node);
      } else if (!moving_.contains(group)) {
        move(group, *node, group_zero);
      }
    }
  }

 private:
  /// Returns a completion handler. The group is in `busy` until that is called.
  static auto until_done(std::set<GroupId>& busy, GroupId group) {
    busy.insert(group);
    return [&busy, group](const auto&... /*outcome*/) { busy.erase(group); };
  }

  void move(GroupId group, raftkit::Node& node, const raftkit::Node& group_zero) {
    const raftkit::MembershipPtr members = node.status().membership;
    std::set<NodeId> missing = placement_.of(group).wanted;
    raftkit::Member from;
    for (const raftkit::Member& member : members->members) {
      if (!missing.contains(member.host_id()) && !members->is_learner(from.id)) from = member;
      if (members->is_voter(member.id)) missing.erase(member.host_id());
    }
    // It is left from a move that was called off.
    if (from.id != NodeId{} && (missing.empty() || members->is_learner(from.id)))
      return node.async_remove(from.id, until_done(moving_, group));
    if (const auto to = missing.empty() ? std::nullopt : describe(group_zero, *missing.begin()))
      node.async_move_replica(from.host_id(),
                              {.id = to->host_id(), .peer_urls = to->peer_urls},
                              until_done(moving_, group));
  }

  /// Writes the group's members into its record. The read index makes them at least as new as those
  /// in `record`.
  void report(GroupId group, const std::shared_ptr<raftkit::Node>& node) {
    if (reporting_.contains(group)) return;
    node->async_read_index(
        [this, group, node, record = placement_.of(group), done = until_done(reporting_, group)](
            raftkit::error_code failed, raftkit::Index) {
          const auto group_zero = host_.find(kPlacementGroup);
          if (failed || group_zero == nullptr) return done();
          group_zero->async_propose(
              update_command(group, record, {0, record.wanted, members_by_host(*node)}), done);
        });
  }

  static std::map<NodeId, NodeId> members_by_host(const raftkit::Node& node) {
    const raftkit::MembershipPtr membership = node.status().membership;
    std::map<NodeId, NodeId> members;
    for (const raftkit::Member& member : membership->members)
      members[member.host_id()] = member.id;
    return members;
  }

  raftkit::Host& host_;
  const Placement& placement_;
  std::set<GroupId> moving_;
  std::set<GroupId> reporting_;
};

}  // namespace shards
