// The faults that strike one group on a host that keeps running.
#include "testing/hosts/host_faults.hpp"

namespace raftkit::testing {

namespace {

void hand_over(SimReplica& leader, NodeId successor) {
  leader.request([successor](driver::Driver& driver) {
    driver.transfer_leadership(successor, [](error_code /*outcome*/) {});
  });
}

}  // namespace

SimReplica* HostFaults::strike(const Target& target) {
  SimReplica* replica = fleet_.leader(target.group);
  if (replica == nullptr || chance(world_.random, 40)) replica = target.host.find(target.group);
  // An old member has no life apart from its only group.
  if (replica == nullptr || replica->host().is_old()) return nullptr;
  world_.note("strikes", replica->host().id(), target.group);
  world_.group(target.group).disturb(target.end);
  return replica;
}

bool HostFaults::end_group(const Target& target) {
  SimReplica* replica = strike(target);
  if (replica == nullptr) return false;
  fleet_.stopped_until[{replica->host().id(), target.group}] = target.end;
  replica->end();
  return true;
}

bool HostFaults::stop_group(const Target& target) {
  SimReplica* replica = strike(target);
  if (replica == nullptr) return false;
  fleet_.stopped_until[{replica->host().id(), target.group}] = target.end;
  replica->stop();
  return true;
}

bool HostFaults::lose_notices(const Target& target) {
  target.host.lose_notices(1 + world_.random.below(4));
  return true;
}

bool HostFaults::end_group_silently(const Target& target) {
  SimReplica* replica = strike(target);
  if (replica == nullptr) return false;
  fleet_.stopped_until[{replica->host().id(), target.group}] = target.end;
  const auto others = replica->driver().membership()->members.size();
  replica->host().lose_notices(static_cast<std::uint32_t>(others));
  replica->end();
  return true;
}

bool HostFaults::hang_state_machine(const Target& target) {
  SimReplica* replica = strike(target);
  if (replica != nullptr) replica->hang_until(target.end);
  return replica != nullptr;
}

bool HostFaults::fail_state_machine(const Target& target) {
  SimReplica* replica = strike(target);
  if (replica != nullptr) replica->fail_state_machine();
  return replica != nullptr;
}

bool HostFaults::spoil_batch(const Target& target) {
  SimReplica* replica = strike(target);
  if (replica != nullptr) replica->spoil_next_batch();
  return replica != nullptr;
}

bool HostFaults::transfer(const Target& target) {
  SimReplica* leader = fleet_.leader(target.group);
  if (leader == nullptr) return false;
  hand_over(*leader, base::any_of(world_.random, world_.group(target.group).members().voters));
  return true;
}

// --- members

/// An old member cannot address members whose IDs differ from those of their hosts.
bool HostFaults::can_change(GroupId group) const {
  return placement_.is_placed(group) && !fleet_.has_old_member(world_.group(group));
}

/// Moves a replica to another host, or only adds or removes one.
bool HostFaults::move(const Target& target) {
  std::set<NodeId>& wanted = world_.group(target.group).wanted;
  if (!can_change(target.group) || fleet_.is_old(target.other)) return false;
  const bool is_added = wanted.insert(target.other).second;
  const NodeId from = target.host.id();
  if (!wanted.contains(from) || wanted.size() < (is_added ? 2U : 3U)) return is_added;
  wanted.erase(from);
  if (chance(world_.random, 70)) move_back(target.group, from);
  return true;
}

void HostFaults::move_back(GroupId group, NodeId host) {
  at(world_.clock.now() + 3 * kHostTick, [this, group, host] {
    const auto found = fleet_.hosts.find(host);
    if (found == fleet_.hosts.end()) return;
    if (found->second->disk().member_of(group)) return move_back(group, host);
    for (const auto& [member, its_host] : world_.group(group).erased) {
      if (its_host == host && found->second->is_responsive())
        found->second->start_erased({group, member});
    }
    world_.mark("replica moves back", host, group);
    world_.group(group).wanted.insert(host);
  });
}

/// A replica comes back to a leader that it has never heard of.
bool HostFaults::move_while_away(const Target& target) {
  SimGroup& group = world_.group(target.group);
  SimReplica* away = target.host.find(target.group);
  if (away == nullptr || group.wanted.size() < 3 || group.wanted.contains(target.other) ||
      fleet_.is_old(target.other) || !can_change(target.group))
    return false;
  const SimTime back = target.end + seconds(2);
  group.disturb(back);
  group.wanted.insert(target.other);
  fleet_.stopped_until[{target.host.id(), target.group}] = back;
  away->end();
  at(back - seconds(1), [this, id = target.group, host = target.other] {
    SimReplica* leader = fleet_.leader(id);
    const SimReplica* newcomer = fleet_.find(host, id);
    if (leader != nullptr && newcomer != nullptr) hand_over(*leader, newcomer->member());
  });
  return true;
}

bool HostFaults::demote(const Target& target) {
  const std::vector<NodeId>& voters = world_.group(target.group).members().voters;
  if (!can_change(target.group) || voters.size() < 3) return false;
  const Member voter{base::any_of(world_.random, voters)};
  placement_.request(target.group, {.steps = {{MemberOperation::make_learner, voter, true}}});
  return true;
}

bool HostFaults::start_erased(const Target& /*target*/) {
  bool has_tried = false;
  for (const auto& [id, group] : world_.groups) {
    for (const auto& [member, host] : group.erased) {
      const auto found = fleet_.hosts.find(host);
      if (found == fleet_.hosts.end() || !found->second->is_responsive()) continue;
      found->second->start_erased({id, member});
      has_tried = true;
    }
  }
  return has_tried;
}

}  // namespace raftkit::testing
