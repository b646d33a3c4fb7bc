// The replicas on this host, which are started and erased to match the placement.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "raftkit/launch_host.hpp"

#include "placement.hpp"

namespace shards {

struct Replica {
  explicit Replica(Map::Observer observer) : map(std::move(observer)) {}

  Map map;
  std::unique_ptr<raftkit::Node> node;  ///< null while the replica starts
  bool is_leaving = false;
  std::optional<std::chrono::steady_clock::time_point> unlisted_since;
};

/// Owner: the main thread.
class Replicas {
 public:
  using Fail = std::function<void(const raftkit::Error&)>;

  /// Starts the stored replicas, and group 0 on a founding host. `observer` sees the changes of
  /// group 0. `fail` is called if a replica cannot be started or erased.
  Replicas(raftkit::HostInstance& instance, Map::Observer observer, Fail fail)
      : instance_(instance), observer_(std::move(observer)), fail_(std::move(fail)) {
    for (const GroupId group : instance.host().stored_groups())
      start(group, instance.group_options());
    if (!instance.founding_hosts().empty()) create(kPlacementGroup, instance.self().id);
  }

  /// Starts a new replica with the ID `member`, unless this host has a replica of the group.
  void create(GroupId group, NodeId member) {
    if (replicas_.contains(group)) return;
    raftkit::GroupOptions options = instance_.group_options();
    if (member == instance_.self().id) {
      options.node.bootstrap = raftkit::founding_membership(instance_.founding_hosts());
    } else {
      options.node.join = true;
      options.node.self.id = member;
    }
    start(group, std::move(options));
  }

  /// `placement` must be at least as new as any that this host has followed, also before a restart.
  /// An older one would not list the newest replicas, and they would be erased.
  void follow(const Placement& placement) {
    for (GroupId group{1}; group.value <= placement.groups(); ++group.value) {
      const auto& members = placement.of(group).members;
      const auto listed = members.find(instance_.self().id);
      const NodeId member = listed == members.end() ? NodeId{} : listed->second;
      if (member != NodeId{}) create(group, member);
      Replica* replica = find(group);
      if (replica != nullptr && replica->node->status().id != member) maybe_erase(group, *replica);
    }
  }

  /// Returns null unless the group has a started replica here. Do not keep the pointer.
  [[nodiscard]] Replica* find(GroupId group) {
    const auto found = replicas_.find(group);
    if (found == replicas_.end()) return nullptr;
    return found->second.node && !found->second.is_leaving ? &found->second : nullptr;
  }

  /// Returns the description of a host from the members of group 0.
  [[nodiscard]] std::optional<raftkit::Member> describe(NodeId host) {
    const Replica* replica = find(kPlacementGroup);
    if (replica == nullptr) return std::nullopt;
    const raftkit::MembershipPtr hosts = replica->node->status().membership;
    for (const raftkit::Member& member : hosts->members) {
      if (member.host_id() == host) return member;
    }
    return std::nullopt;
  }

 private:
  /// A replica that was down when it was removed may never be told so.
  static constexpr std::chrono::seconds kEraseUnlistedAfter{10};

  void start(GroupId group, raftkit::GroupOptions options) {
    const bool is_placement = group == kPlacementGroup;
    options.node.promote_learners = is_placement;
    Replica& replica =
        replicas_.try_emplace(group, is_placement ? observer_ : nullptr).first->second;
    instance_.host().async_start_group(
        group,
        std::move(options),
        replica.map,
        [this, &replica](raftkit::Result<std::unique_ptr<raftkit::Node>> started) {
          if (!started) return fail_(started.error());
          replica.node = *std::move(started);
        });
  }

  /// The removal is committed, but members that have not learned that yet may need this replica's
  /// vote. So the replica stays until it reports the removal, or until they have had time to learn.
  void maybe_erase(GroupId group, Replica& replica) {
    const auto now = std::chrono::steady_clock::now();
    if (!replica.unlisted_since) replica.unlisted_since = now;
    const auto failure = replica.node->status().failure;
    const bool is_removed = failure && *failure == raftkit::Errc::removed;
    if (!is_removed && now < *replica.unlisted_since + kEraseUnlistedAfter) return;
    replica.is_leaving = true;
    replica.node->async_stop([this, group](raftkit::error_code) { erase(group); });
  }

  void erase(GroupId group) {
    instance_.host().async_erase_group(group, [this, group](const raftkit::Result<void>& erased) {
      if (!erased) return fail_(erased.error());
      replicas_.erase(group);
    });
  }

  raftkit::HostInstance& instance_;
  Map::Observer observer_;
  Fail fail_;
  std::map<GroupId, Replica> replicas_;
};

}  // namespace shards
