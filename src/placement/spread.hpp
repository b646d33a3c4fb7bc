// Chooses the hosts of replicas, so that zones and loads are even.
#pragma once

#include <cstddef>

#include "placement/host_list.hpp"

namespace raftkit::placement {

/// Owner: one plan.
class Spread {
 public:
  using Hosts = std::vector<NodeId>;

  explicit Spread(const HostList& list) : list_(list) {}

  /// Returns how badly a replica on `host` fits beside those on `others`. Each on the same host or
  /// named machine counts kClash. Each in the same zone counts kZone, and 1 more if it runs on the
  /// same kernel.
  [[nodiscard]] std::size_t crowding(NodeId host, const Hosts& others) const;
  /// Each exceeds what all replicas of a group can add up to in the lesser ways.
  static constexpr std::size_t kClash = 10'000;
  static constexpr std::size_t kZone = 100;

  /// Returns the candidate that fits best beside `others`, and of those the one with the least
  /// load. It is 0 if all clash. `group` breaks ties, so that the same hosts do not always go
  /// together.
  [[nodiscard]] NodeId best(GroupId group, const Hosts& candidates, const Hosts& others);
  /// Returns the candidate with the least load of each zone and machine, the least first.
  [[nodiscard]] Hosts emptiest(Hosts candidates);
  /// Returns whether the candidates have enough zones or kernels to spread `hosts` further.
  [[nodiscard]] bool could_improve(const Hosts& hosts,
                                   std::size_t zones,
                                   std::size_t kernels) const;
  [[nodiscard]] std::size_t count_kernels(const Hosts& hosts) const {
    return count(hosts, &ListedHost::kernel);
  }
  [[nodiscard]] std::size_t count_zones(const Hosts& hosts) const {
    return count(hosts, &ListedHost::zone);
  }
  [[nodiscard]] std::size_t count_machines(const Hosts& hosts) const {
    return count(hosts, &ListedHost::machine);
  }
  /// Returns how many replicas of a group the hosts can take, if no zone gets more than `most`.
  [[nodiscard]] std::size_t count_places(const Hosts& hosts, std::size_t most) const;

  std::map<NodeId, std::int64_t>
      load;  ///< the replicas that each host has when all moves have ended

 private:
  /// A host without a `name` counts for itself.
  [[nodiscard]] std::size_t count(const Hosts& hosts, std::string ListedHost::* name) const;

  const HostList& list_;
};

[[nodiscard]] inline Spread::Hosts without(Spread::Hosts hosts, NodeId one) {
  std::erase(hosts, one);
  return hosts;
}

}  // namespace raftkit::placement
