#include "placement/spread.hpp"

#include <algorithm>
#include <set>

#include "hub/leaders.hpp"

namespace raftkit::placement {

std::size_t Spread::crowding(NodeId host, const Hosts& others) const {
  const ListedHost& own = list_.hosts.at(host);
  std::size_t sum = 0;
  for (const NodeId each : others) {
    const ListedHost& other = list_.hosts.at(each);
    if (each == host || (!own.machine.empty() && own.machine == other.machine)) sum += kClash;
    if (own.zone != other.zone) continue;
    if (!own.zone.empty()) sum += kZone;
    if (!own.kernel.empty() && own.kernel == other.kernel) ++sum;
  }
  return sum;
}

/// The hash only breaks ties. A choice by hash alone leaves some hosts more than 20 % from an even
/// share, with 100 replicas for each host.
NodeId Spread::best(GroupId group, const Hosts& candidates, const Hosts& others) {
  std::tuple<std::size_t, std::int64_t, std::uint64_t, NodeId> least{kClash, -1, 0, {}};
  for (const NodeId host : candidates)
    least =
        std::min(least, {crowding(host, others), load[host], hub::default_rank(group, host), host});
  return std::get<NodeId>(least);
}

Spread::Hosts Spread::emptiest(Hosts candidates) {
  std::ranges::sort(candidates, {}, [this](NodeId host) { return std::pair(load[host], host); });
  std::set<std::tuple<std::string, std::string, std::string>> seen;
  std::erase_if(candidates, [&](NodeId host) {
    const ListedHost& own = list_.hosts.at(host);
    return !seen.emplace(own.zone, own.machine, own.kernel).second;
  });
  return candidates;
}

bool Spread::could_improve(const Hosts& hosts, std::size_t zones, std::size_t kernels) const {
  return count_zones(hosts) < std::min(hosts.size(), zones) ||
         count_kernels(hosts) < std::min(hosts.size(), kernels) ||
         std::ranges::any_of(
             hosts,
             [&](NodeId host) {
               return crowding(host, without(hosts, host)) / kZone * zones >= hosts.size();
             });
}

std::size_t Spread::count_places(const Hosts& hosts, std::size_t most) const {
  std::map<std::string_view, Hosts> zones;
  for (const NodeId host : hosts)
    zones[list_.hosts.at(host).zone].push_back(host);
  std::size_t places = 0;
  for (const auto& [zone, its] : zones)
    places += zone.empty() ? count_machines(its) : std::min(count_machines(its), most);
  return places;
}

std::size_t Spread::count(const Hosts& hosts, std::string ListedHost::* name) const {
  std::set<std::string_view> named;
  return static_cast<std::size_t>(std::ranges::count_if(hosts, [&](NodeId host) {
    const std::string& own = list_.hosts.at(host).*name;
    return own.empty() || named.insert(own).second;
  }));
}

}  // namespace raftkit::placement
