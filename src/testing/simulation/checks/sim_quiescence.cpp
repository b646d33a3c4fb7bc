#include "testing/simulation/checks/sim_quiescence.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/quorum.hpp"
#include "testing/simulation/sim_clients.hpp"

namespace raftkit::testing {

namespace {

/// The name of a goal that is not met, and the details.
using Unmet = std::optional<std::string>;

// --- convergence

Unmet unmet_by_leader(const SimGroup& group) {
  const SimReplica* leader = group.settled_leader();
  if (leader == nullptr) return "liveness: no leader is followed by all members";
  const bool has_data_quorum = core::is_quorum(group.membership(), [&](NodeId voter) {
    return std::ranges::contains(group.serving(), voter, &SimReplica::id);
  });
  if (leader->driver().relies_on_witness() && has_data_quorum)
    return "reliance: a leader still relies on a witness";
  for (const SimReplica* each : group.members()) {
    if (each->driver().applied_index() != leader->driver().status().last ||
        !each->driver().is_published())
      return "liveness: the replicas of a group do not agree";
  }
  return std::nullopt;
}

Unmet unmet_by_host(SimWorld& world, SimHost& host) {
  if (host.is_node() || host.faults.is_lost || host.faults.is_forsaken) return std::nullopt;
  const std::string which = " on host " + to_string(host.id());
  if (!host.is_responsive()) return "liveness: a stop does not end" + which;
  const hub::HubStatus status = host.engine().hub().status();
  if (status.log_full) return "liveness: the disk still counts as full" + which;

  const std::uint64_t used = host.log().used_bytes();
  // A group without a quorum cannot commit its last entries, so no snapshot can replace them.
  const auto lacks_quorum = [&](GroupId each) { return !has_quorum(world.groups.at(each)); };
  if (used > world.settings.host.max_log_bytes + host.log().files().largest_segment() &&
      !world.marks.excuses(std::ranges::any_of(status.holding_log, lacks_quorum),
                           "excuse: a group without a quorum holds the log"))
    return "bounded log: " + std::to_string(used) + " bytes are in use" + which;
  return std::nullopt;
}

Unmet unconverged(SimWorld& world, const SimOperator& its_operator) {
  for (const auto& [id, group] : world.groups) {
    world.last_group = id;
    if (!its_operator.is_placed(group)) return "liveness: a membership change does not end";
    if (Unmet missing = has_quorum(group) ? unmet_by_leader(group) : std::nullopt) return missing;
    if (group.clients->pending() > 0) return "callers: a request is not answered";
  }
  for (const auto& [id, host] : world.hosts) {
    if (Unmet missing = unmet_by_host(world, *host)) return missing;
  }
  return std::nullopt;
}

// --- budgets

/// Returns whether the best-ranked voter is a follower, which the leader either avoids for some
/// minutes or does not. Only that voter claims the leadership, so the others wait with it.
bool has_claimant(const SimWorld& world, const SimGroup& group, bool is_avoided) {
  const HostOptions& host = world.settings.host;
  const SimReplica* leader = group.settled_leader();
  if (!host.balance_leaders || leader == nullptr || !has_quorum(group)) return false;
  const auto rank = [&](const SimReplica* each) {
    return (host.rank ? host.rank : hub::default_rank)(group.id, each->host().id());
  };
  const SimReplica* best = leader;
  for (const SimReplica* each : group.members()) {
    const bool may_lead =
        each->is_up() && group.membership().is_voter(each->id()) && !each->is_witness();
    if (may_lead && rank(each) > rank(best)) best = each;
  }
  return best != leader && leader->driver().handover().avoids(best->id()) == is_avoided;
}

Unmet unrested(SimWorld& world, const SimGroup& group) {
  // The coordinator of a placed cluster reads the list of hosts in each round. Without
  // check-quorum, a leader that has lost its quorum keeps calling the others.
  if (group.id == kHostListGroup ||
      world.marks.excuses(!has_quorum(group) && !world.settings.node.check_quorum,
                          "excuse: no check-quorum"))
    return std::nullopt;
  for (const SimReplica* each : group.members()) {
    if (!each->is_up() || each->state() != hub::Replica::State::asleep)
      return "rest: a group does not sleep";
  }
  if (world.now() < group.last_message + milliseconds(1'500) && !has_claimant(world, group, true))
    return "rest: hosts send more than beats";
  return std::nullopt;
}

Unmet untidy(SimWorld& world) {
  for (const auto& [id, group] : world.groups) {
    world.last_group = id;
    if (has_left_over(group)) return "tidiness: a removed replica is not erased";
    if (group.has_single_node()) continue;  // A Node neither sleeps nor ranks its peers.
    if (has_claimant(world, group, false))
      return "balance: the leader is not on the best-ranked host";
    if (Unmet missing = unrested(world, group)) return missing;
  }
  return std::nullopt;
}

}  // namespace

bool has_quorum(const SimGroup& group) {
  const std::vector<SimReplica*> members = group.members();
  return core::is_quorum(group.membership(), [&](NodeId voter) {
    return std::ranges::contains(members, voter, &SimReplica::id);
  });
}

bool has_left_over(const SimGroup& group) {
  return std::ranges::any_of(group.replicas, [&](const auto& each) {
    SimHost& host = each.second->host();
    return !group.membership().contains(each.first) && host.is_up() &&
           host.log().member_of(group.id) == each.first;
  });
}

void await_quiescence(SimWorld& world, const SimOperator& its_operator) {
  // A snapshot transfer that a fault has interrupted takes ten seconds to time out, and a host asks
  // a group for a snapshot only every ten election timeouts.
  constexpr SimTime budget = seconds(45);
  bool is_late = false;
  for (const SimTime began = world.now(); !world.is_cut_short(); world.run_for(milliseconds(200))) {
    Unmet missing = unconverged(world, its_operator);
    if (!missing && !is_late) missing = untidy(world);
    if (!missing) return;
    if (world.now() >= began + kConvergence)
      throw NoConvergence(*missing + ", 300 s after the faults" + world.describe());
    if (world.now() >= began + budget && !std::exchange(is_late, true))
      world.miss_budget(*missing + ", 45 s after the faults" + world.describe());
  }
}

}  // namespace raftkit::testing
