#include "placement/host_chooser.hpp"

#include <algorithm>

namespace raftkit::placement {

/// The list may be out of date, or have no quorum. So each round ends with another one of the hosts
/// that are not known to have a replica.
NodeId HostChooser::choose(const View& view) {
  std::vector<NodeId> hosts{view.local_leader, leader_};
  hosts.append_range(view.voters);
  std::erase_if(hosts, [&](NodeId host) { return !std::ranges::contains(view.reachable, host); });
  std::vector<NodeId> others = view.reachable;
  std::erase_if(others, [&](NodeId host) { return std::ranges::contains(hosts, host); });
  if (view.is_local_current || (view.self != NodeId{0} && view.local_leader == view.self))
    hosts.insert(hosts.begin(), view.self);
  if (!others.empty() && (rounds_ > 0 || hosts.empty()))
    hosts.push_back(others[rounds_ % others.size()]);
  if (hosts.empty()) return view.self;

  const auto next = std::ranges::find_if(
      hosts, [this](NodeId host) { return !std::ranges::contains(refusers_, host); });
  if (next != hosts.end()) return *next;
  refusers_.clear();
  ++rounds_;
  return choose(view);
}

void HostChooser::learn(NodeId host, const Outcome& outcome) {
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
