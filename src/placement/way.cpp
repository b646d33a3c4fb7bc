#include "placement/way.hpp"

#include <algorithm>

namespace raftkit::placement {

/// The list may be out of date, or have no quorum. So each round ends with another one of the hosts
/// that are not known to have a replica.
NodeId Way::choose(const Sight& sight) {
  std::vector<NodeId> hosts{sight.local_leader, leader_};
  hosts.append_range(sight.voters);
  std::erase_if(hosts, [&](NodeId host) { return !std::ranges::contains(sight.reachable, host); });
  std::vector<NodeId> others = sight.reachable;
  std::erase_if(others, [&](NodeId host) { return std::ranges::contains(hosts, host); });
  if (sight.is_local_current || (sight.self != NodeId{0} && sight.local_leader == sight.self))
    hosts.insert(hosts.begin(), sight.self);
  if (!others.empty() && (rounds_ > 0 || hosts.empty()))
    hosts.push_back(others[rounds_ % others.size()]);
  if (hosts.empty()) return sight.self;

  const auto next = std::ranges::find_if(
      hosts, [this](NodeId host) { return !std::ranges::contains(refusers_, host); });
  if (next != hosts.end()) return *next;
  refusers_.clear();
  ++rounds_;
  return choose(sight);
}

void Way::learn(NodeId host, const Outcome& outcome) {
  if (outcome.error == Errc::command_too_large || outcome.error == Errc::invalid_argument) return;
  if (outcome.is_unsent && outcome.error == Errc::overloaded) return;
  if (outcome.error == Errc{} || outcome.is_final) {
    leader_ = outcome.leader == NodeId{0} ? host : outcome.leader;
    refusers_.clear();
    rounds_ = 0;
    return;
  }
  if (outcome.leader != NodeId{0}) leader_ = outcome.leader;
  if (!std::ranges::contains(refusers_, host)) refusers_.push_back(host);
}

}  // namespace raftkit::placement
