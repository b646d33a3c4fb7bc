// All hosts of a simulation.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "testing/hosts/sim_host.hpp"

namespace raftkit::testing {

/// Owner: the simulation.
struct HostFleet {
  /// Returns the running replica of `group` on `host`, or null.
  [[nodiscard]] SimReplica* find(NodeId host, GroupId group) const {
    const auto found = hosts.find(host);
    return found == hosts.end() ? nullptr : found->second->find(group);
  }
  /// Returns the running replicas of `group` whose hosts take requests.
  [[nodiscard]] std::vector<SimReplica*> replicas(GroupId group) const {
    std::vector<SimReplica*> found;
    for (const auto& [id, host] : hosts) {
      SimReplica* replica = host->find(group);
      if (replica != nullptr && host->is_responsive()) found.push_back(replica);
    }
    return found;
  }
  /// Returns the one of them that leads in the highest term, or null.
  [[nodiscard]] SimReplica* leader(GroupId group) const {
    SimReplica* found = nullptr;
    for (SimReplica* each : replicas(group)) {
      if (each->leads() && (found == nullptr || each->driver().term() > found->driver().term()))
        found = each;
    }
    return found;
  }
  [[nodiscard]] std::vector<SimHost*> responsive() const {
    std::vector<SimHost*> found;
    for (const auto& [id, host] : hosts) {
      if (host->is_responsive()) found.push_back(host.get());
    }
    return found;
  }
  [[nodiscard]] bool is_old(NodeId host) const {
    const auto found = hosts.find(host);
    return found != hosts.end() && found->second->is_old();
  }
  [[nodiscard]] bool has_old_member(const SimGroup& group) const {
    return std::ranges::any_of(group.wanted, [this](NodeId host) { return is_old(host); });
  }

  /// Adds a host with the next free ID to a site. Placement starts it.
  NodeId add_host(HostWorld& world, Site site) {
    const NodeId id{world.sites.size() + 1};
    const auto kind =
        world.settings.are_single_nodes ? SimHost::Kind::old_member : SimHost::Kind::host;
    world.sites.emplace(id, site);
    hosts.emplace(id, std::make_unique<SimHost>(world, id, kind, hooks));
    return id;
  }

  HostHooks hooks;
  std::map<NodeId, std::unique_ptr<SimHost>> hosts;
  /// Hosts that have lost their disk, single Nodes that were removed, and impostors. Planned events
  /// may still refer to them.
  std::vector<std::unique_ptr<SimHost>> outsiders;
  std::map<NodeId, SimTime> down_until;
  std::map<std::pair<NodeId, GroupId>, SimTime> stopped_until;
  std::optional<NodeId> dead;  ///< a host that is not started again
};

}  // namespace raftkit::testing
