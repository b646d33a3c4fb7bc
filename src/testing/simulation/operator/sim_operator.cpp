#include "testing/simulation/operator/sim_operator.hpp"

#include <algorithm>
#include <vector>

#include "testing/simulation/checks/sim_quiescence.hpp"
#include "testing/simulation/faults/sim_damage.hpp"
#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

namespace {

/// A witness may stay a learner if another one was added first (W2). So does one that was converted
/// and removed, if a late copy of the order then adds its ID again.
bool stays_unconverted(const SimReplica& replica, const Membership& members) {
  if (!replica.is_witness() || members.is_witness(replica.id())) return false;
  return members.has_witness() ||
         (replica.is_up() && replica.driver().membership()->is_witness(replica.id()));
}

}  // namespace

void SimOperator::start() {
  world_.clock.after(milliseconds(200), [this] { start(); });
  for (const auto& [id, host] : world_.hosts)
    look_after(*host);
  if (world_.returns != nullptr) return;
  if (world_.placement != nullptr) world_.placement->look_after();
  for (auto& [id, group] : world_.groups) {
    if (world_.placement == nullptr) {
      look_after(group);
    } else if (world_.options.damage && world_.now() >= next_order_[id]) {
      next_order_[id] = world_.now() + milliseconds(500);
      tend_damage(group);
    }
  }
}

// --- processes and replicas

void SimOperator::look_after(SimHost& host) {
  const bool is_retired =
      !world_.has_hosts() && !should_run(*world_.groups.at({}).replicas.at(host.id()));
  if (host.faults.is_lost || is_retired) return host.crash(SimNetwork::Farewell::close);
  if (!host.is_up() && host.faults.down == 0) host.start();
  if (host.is_node() || !host.is_responsive()) return;

  for (auto& [id, group] : world_.groups)
    world_.options.owned ? host.owner().look_after(group) : look_after(host, group);
  if (world_.options.owned) return;
  for (const ReplicaId& erased : host.log().erased()) {
    const bool is_gone =
        hub::member_on(world_.group(erased.group).membership(), host.id()) == nullptr &&
        !host.log().member_of(erased.group);
    if (is_gone && chance(world_.random, 5)) host.start_erased(erased);
  }
}

void SimOperator::look_after(SimHost& host, SimGroup& group) {
  const Member* member = hub::member_on(group.membership(), host.id());
  const auto stored = host.log().member_of(group.id);
  if (!stored && member == nullptr) return;

  SimReplica& replica = *group.replicas.at(stored ? *stored : member->id);
  if (should_run(replica)) {
    if (replica.faults.down == 0) host.start_group(replica);
  } else if (replica.is_up()) {
    replica.end();
  } else if (!replica.is_in_use()) {
    host.erase_group(group.id);
  }
}

/// A removed replica runs until it reports its removal, because the others may need its vote until
/// they have applied that. It may never learn of it, for example if it was removed before it had
/// any data. A single Node that is to join runs for a while, too, unless it is a witness.
bool SimOperator::should_run(const SimReplica& replica) {
  const SimGroup& group = world_.groups.at(replica.group().id);
  if (group.membership().contains(replica.id())) {
    outside_since_.erase(&replica);
    retired_.erase(&replica);
    return true;
  }
  if (replica.is_dismissed() || retired_.contains(&replica)) return false;
  if (replica.is_witness() && !replica.host().log().member_of(group.id)) return false;

  // A member on the same host cannot start before this replica is erased.
  const auto has_forgotten = [&](const SimReplica* other) {
    return &other->host() == &replica.host() ||
           (other->is_up() && *other->driver().membership() == group.membership());
  };
  const SimTime since = outside_since_.emplace(&replica, world_.now()).first->second;
  if (world_.now() >= since + seconds(6) && std::ranges::all_of(group.members(), has_forgotten))
    retired_.insert(&replica);
  return true;
}

// --- groups

void SimOperator::look_after(SimGroup& group) {
  if (const auto move = moves_.find(group.id); move != moves_.end()) {
    const bool redirects =
        world_.options.unequal && !world_.options.witness && move->second.is_stuck();
    if (const SimHost* to = redirects ? free_host(group, Site::first) : nullptr)
      move->second.redirect(*to);
    move->second.look_after();
    if (move->second.is_over()) moves_.erase(move);
  }
  watch_steadiness(group);
  const std::vector<SimReplica*> serving = group.serving();
  if (serving.empty() || world_.now() < next_order_[group.id]) return;
  next_order_[group.id] = world_.now() + milliseconds(500);

  if (world_.options.damage) tend_damage(group);
  // An entry from before a limit was known cannot commit. The remedy is that of entry_too_large.
  for (SimReplica* each : serving) {
    if (world_.marks.excuses(world_.is_calm_for(seconds(10)) && each->waits_for_large_entry(),
                             "excuse: the operator raises a limit")) {
      each->last_too_large = {};
      return each->host().raise_limit();
    }
  }
  SimReplica& by = *any_of(world_.random, serving);
  const Membership& members = group.membership();
  if (members.is_joint() && !members.auto_leave) return by.change_membership({});
  for (const Member& member : members.members) {
    if (world_.hosts.at(member.host_id())->faults.is_lost)
      replace(by, *group.replicas.at(member.id));
    if (world_.marks.excuses(stays_unconverted(*group.replicas.at(member.id), members) &&
                                 world_.is_calm_for(seconds(10)),
                             "excuse: a witness stays a learner"))
      return by.change_membership({.steps = {{MemberOperation::remove, {.id = member.id}}}});
  }
  if (lacks_witness(group) && !moves_.contains(group.id) && group.settled_leader() != nullptr &&
      !group.checks.has_pending_change())
    add_witness(by, world_.random.below(2));
}

bool SimOperator::awaits_replacements() const {
  const auto is_lost = [this](const Member& member) {
    return world_.hosts.at(member.host_id())->faults.is_lost;
  };
  return std::ranges::any_of(world_.groups, [&](const auto& each) {
    return std::ranges::any_of(each.second.membership().members, is_lost);
  });
}

bool SimOperator::is_placed(const SimGroup& group) const {
  return !group.membership().is_joint() && !lacks_witness(group) && !moves_.contains(group.id);
}

void SimOperator::watch_steadiness(SimGroup& group) const {
  if (group.keeps_quiet) return;
  const SimReplica* leader = group.settled_leader();
  // After a power cut, a sender may keep its dead connection for seconds after the restart.
  const auto is_in_touch = [&, since = world_.now() - milliseconds(300)](const SimReplica* each) {
    const SimHost& host = each->host();
    return each->driver().is_published() && host.is_responsive() &&
           (each == leader || (host.traffic().was_heard(leader->host().id(), since) &&
                               leader->host().traffic().was_heard(host.id(), since)));
  };
  const bool is_steady = leader != nullptr && group.faults == 0 && world_.is_calm_for(seconds(1)) &&
                         is_placed(group) && !has_left_over(group) &&
                         !group.checks.has_pending_change() &&
                         std::ranges::all_of(group.members(), is_in_touch);
  if (!is_steady) group.steady_since = world_.now();
  if (world_.now() < group.steady_since + milliseconds(2'500)) return;
  group.keeps_term = group.keeps_quiet = true;
  world_.marks.hit("leader: must keep its term");
}

}  // namespace raftkit::testing
