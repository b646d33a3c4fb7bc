#include "testing/simulation/sim_quiescence.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/quorum.hpp"
#include "testing/simulation/sim_clients.hpp"

namespace raftkit::testing {

namespace {

/// The name of a goal that is not met, and the details.
using Unmet = std::optional<std::string>;

Unmet unmet_by_leader(SimWorld& world, const SimGroup& group) {
  const SimReplica* leader = group.settled_leader();
  if (leader == nullptr) return "liveness: no leader is followed by all members";
  const std::vector<SimReplica*> members = group.members();
  const bool has_data_quorum = core::is_quorum(group.membership(), [&](NodeId voter) {
    return std::ranges::count(group.serving(), voter, &SimReplica::id) > 0;
  });
  if (leader->driver().relies_on_witness() && has_data_quorum)
    return "reliance: a leader still relies on a witness";

  const HostOptions& host = world.settings.host;
  const auto rank = [&](const SimReplica* each) {
    return (host.rank ? host.rank : hub::default_rank)(group.id, each->host().id());
  };
  const auto is_better = [&](const SimReplica* each) {
    return group.membership().is_voter(each->id()) && !each->is_witness() &&
           rank(each) > rank(leader);
  };
  for (const SimReplica* each : members) {
    if (each->driver().applied_index() != leader->driver().status().last ||
        !each->driver().is_published())
      return "liveness: the replicas of a group do not agree";
  }
  // A member that has handed over because its disk was slow waits for minutes before it claims.
  // The members of lower rank do not claim in its place.
  const auto waits = [&](const SimReplica* each) {
    return is_better(each) && each->host().faults.had_slow_disk &&
           each->driver().handover().slow_handovers() > 0;
  };
  if (host.balance_leaders && !group.has_single_node() && std::ranges::any_of(members, is_better) &&
      !world.marks.excuses(std::ranges::any_of(members, waits),
                           "excuse: the best-ranked host had a slow disk"))
    return "balance: the leader is not on the best-ranked host";
  return std::nullopt;
}

Unmet unmet_by_group(SimWorld& world, const SimGroup& group) {
  if (Unmet missing = has_quorum(group) ? unmet_by_leader(world, group) : std::nullopt)
    return missing;
  if (group.clients->pending() > 0) return "callers: a request is not answered";

  // Without check-quorum, a leader that has lost its quorum keeps calling the others.
  // The coordinator of a placed cluster reads the list of hosts in each round.
  if (group.has_single_node() || group.id == kHostListGroup || group.has_timer() ||
      (!has_quorum(group) && !world.settings.node.check_quorum))
    return std::nullopt;
  for (const SimReplica* each : group.members()) {
    if (!each->is_up() || each->state() != hub::Replica::State::asleep)
      return "rest: a group does not sleep";
  }
  if (world.now() < group.last_message + milliseconds(1'500))
    return "rest: hosts send more than beats";
  return std::nullopt;
}

Unmet unmet_by_host(SimWorld& world, SimHost& host) {
  if (host.is_node() || host.faults.is_lost || host.faults.is_forsaken) return std::nullopt;
  const std::string which = " on host " + to_string(host.id());
  if (!host.is_responsive()) return "liveness: a stop does not end" + which;
  const hub::HubStatus status = host.engine().hub().status();
  if (status.log_full) return "liveness: the disk still counts as full" + which;

  // A group without a quorum cannot commit its last entries, so no snapshot can replace them.
  if (!std::ranges::all_of(status.holding_log,
                           [&](GroupId each) { return has_quorum(world.groups.at(each)); }))
    return std::nullopt;
  const std::uint64_t used = host.log().used_bytes();
  if (used > world.settings.host.max_log_bytes + host.log().files().largest_segment())
    return "bounded log: " + std::to_string(used) + " bytes are in use" + which;
  return std::nullopt;
}

Unmet unmet(SimWorld& world, const SimOperator& its_operator) {
  for (const auto& [id, group] : world.groups) {
    world.last_group = id;
    if (!its_operator.is_placed(group)) return "liveness: a membership change does not end";
    if (Unmet missing = unmet_by_group(world, group)) return missing;
  }
  for (const auto& [id, host] : world.hosts) {
    if (Unmet missing = unmet_by_host(world, *host)) return missing;
  }
  return std::nullopt;
}

}  // namespace

bool has_quorum(const SimGroup& group) {
  const std::vector<SimReplica*> members = group.members();
  return core::is_quorum(group.membership(), [&](NodeId voter) {
    return std::ranges::count(members, voter, &SimReplica::id) > 0;
  });
}

void await_quiescence(SimWorld& world, const SimOperator& its_operator) {
  // A snapshot transfer that a fault has interrupted takes ten seconds to time out, and a host asks
  // a group for a snapshot only every ten election timeouts.
  const SimTime deadline = world.now() + seconds(45);
  for (; !world.is_cut_short(); world.run_for(milliseconds(200))) {
    const Unmet missing = unmet(world, its_operator);
    if (!missing) return;
    if (world.now() >= deadline) fail(*missing + ", 45 s after the faults" + world.describe());
  }
}

}  // namespace raftkit::testing
