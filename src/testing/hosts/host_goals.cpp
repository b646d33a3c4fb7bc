#include "testing/hosts/host_goals.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::testing {

template <class Goal>
void HostGoals::run_until(const Goal& goal) {
  // A snapshot transfer that a fault has interrupted takes ten seconds to time out, and a host asks
  // a group for a snapshot only every ten election timeouts.
  const SimTime deadline = world_.clock.now() + seconds(45);
  while (const Unmet missing = goal()) {
    if (world_.clock.now() >= deadline) fail(*missing + ", 45 s after the faults");
    const SimTime end = world_.clock.now() + 2 * kHostTick;
    while (world_.clock.run_next(end)) {
    }
  }
}

void HostGoals::reach() {
  // A request wakes its group, which would hide a group that sleeps by mistake.
  run_until([this] { return unmet(milliseconds(1'500)); });
  clients_.forget_probes();
  run_until([this] { return unmet_by_probes(); });
  run_until([this] { return unmet(SimTime(0)); });
}

HostGoals::Unmet HostGoals::unmet_by_probes() {
  Unmet missing;
  for (const auto& [id, group] : world_.groups) {
    if (clients_.probed().contains(id) || !has_quorum(id)) continue;
    clients_.probe(id);
    world_.last_group = id;
    missing = "liveness: a group commits nothing";
  }
  return missing;
}

bool HostGoals::has_quorum(GroupId group) const {
  const std::set<NodeId>& hosts = world_.group(group).wanted;
  return hosts.size() > 2 || !fleet_.dead || !hosts.contains(*fleet_.dead);
}

bool HostGoals::is_restless(GroupId group) const {
  // Without check-quorum, a leader that has lost its quorum keeps calling the others.
  if (!has_quorum(group) && !world_.settings.driver.raft.check_quorum) return true;
  return fleet_.has_old_member(world_.group(group));
}

HostGoals::Unmet HostGoals::unmet(SimTime quiet) {
  for (auto& [id, group] : world_.groups)
    group.is_restless = is_restless(id);
  for (const auto& [id, host] : fleet_.hosts) {
    if (fleet_.dead == id || host->is_responsive()) continue;
    return placement_.awaits_addition(*host) ? "liveness: a new Node is not added"
                                             : "liveness: a host does not stop";
  }
  for (const auto& [id, group] : world_.groups) {
    if (Unmet missing = unmet_by_group(id)) return missing;
  }
  for (SimHost* host : fleet_.responsive()) {
    if (Unmet missing = unmet_by_host(*host)) return missing;
  }
  if (clients_.pending() > 0) return "callers: a request is not answered";
  if (world_.clock.now() < world_.last_message + quiet) return "rest: hosts send more than beats";
  return std::nullopt;
}

HostGoals::Unmet HostGoals::unmet_by_group(GroupId group) {
  if (!placement_.is_placed(group)) return "liveness: a membership change does not end";
  if (has_quorum(group)) {
    const SimReplica* leader = fleet_.leader(group);
    if (leader == nullptr) return "liveness: a group has no leader";
    if (Unmet missing = unmet_by_leader(group, *leader)) return missing;
  }
  if (world_.group(group).is_restless) return std::nullopt;
  for (const SimReplica* replica : fleet_.replicas(group)) {
    if (replica->state() != hub::Replica::State::asleep) return "rest: a group does not sleep";
  }
  return std::nullopt;
}

HostGoals::Unmet HostGoals::unmet_by_leader(GroupId group, const SimReplica& leader) const {
  const SimGroup& its = world_.group(group);
  const Index last = leader.driver().status().last;
  const auto rank = [group](NodeId host) { return hub::default_rank(group, host); };
  const bool has_old_member = fleet_.has_old_member(its);
  if (leader.driver().relies_on_witness()) return "reliance: a leader still relies on a witness";
  for (const NodeId host : its.wanted) {
    if (fleet_.dead == host) continue;
    const SimReplica* replica = fleet_.find(host, group);
    if (replica == nullptr || replica->driver().soft_state().leader != leader.member() ||
        replica->driver().applied_index() != last || !replica->driver().is_published())
      return "liveness: the replicas of a group do not agree";
    replica->check_state(last);
    if (world_.settings.hub.balance_leaders && !has_old_member && !replica->is_witness() &&
        rank(host) > rank(leader.host().id()))
      return "balance: the leader is not on the best-ranked host";
  }
  return std::nullopt;
}

HostGoals::Unmet HostGoals::unmet_by_host(SimHost& host) const {
  if (host.is_old()) return std::nullopt;
  const hub::HubStatus status = host.hub().status();
  const std::string which = " on host " + to_string(host.id());
  if (status.log_full) return "liveness: the disk still counts as full" + which;
  // A group without a quorum cannot commit its last entries, so no snapshot can replace them.
  if (!std::ranges::all_of(status.holding_log, [this](GroupId each) { return has_quorum(each); }))
    return std::nullopt;
  if (host.disk().used_bytes() > world_.settings.hub.max_log_bytes + host.disk().largest_segment())
    return "bounded log: " + std::to_string(host.disk().used_bytes()) + " bytes are in use" + which;
  return std::nullopt;
}

}  // namespace raftkit::testing
