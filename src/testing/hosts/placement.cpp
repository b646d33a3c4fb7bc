#include "testing/hosts/placement.hpp"

#include <algorithm>
#include <utility>

#include "hub/catalog.hpp"

namespace raftkit::testing {

namespace {

MemberStep step_of(MemberOperation operation, NodeId member) {
  return {operation, Member{member}, true};
}

/// After a power cut, a sender may keep its dead connection for seconds after the restart.
bool are_in_touch(const SimHost& one, const SimHost& other, SimTime now) {
  const SimTime since = now - 3 * kHostTick;
  return one.id() == other.id() ||
         (one.was_heard(other.id(), since) && other.was_heard(one.id(), since));
}

}  // namespace

void Placement::start() {
  world_.clock.after(2 * kHostTick, [this] { start(); });
  const SimTime now = world_.clock.now();
  for (const auto& [id, host] : fleet_.hosts) {
    if (awaits_addition(*host) && !world_.group(GroupId{0}).members().contains(id)) continue;
    added_nodes_.insert(id);
    if (!host->is_up() && fleet_.dead != id && fleet_.down_until[id] <= now) host->start();
    if (!host->is_responsive()) continue;
    for (const auto& [group, its] : world_.groups) {
      if (fleet_.stopped_until[{id, group}] <= now) look_after(*host, group);
    }
  }
  drop_retired_nodes();
  for (const auto& [group, its] : world_.groups) {
    watch_steadiness(group);
    if (changing_until_[group] > now) continue;
    if (const auto change = next_change(group)) request(group, *change);
  }
}

// --- replicas

void Placement::drop_retired_nodes() {
  for (const NodeId id : std::exchange(retired_nodes_, {})) {
    world_.mark("removed Node is switched off", id);
    fleet_.hosts.at(id)->crash(SimNetwork::Farewell::close);
    fleet_.outsiders.push_back(std::move(fleet_.hosts.extract(id).mapped()));
  }
}

void Placement::look_after(SimHost& host, GroupId group) {
  const Membership& members = world_.group(group).members();
  const auto stored = host.stored(group);
  if (stored && !members.contains(*stored)) return retire(host, {group, *stored});
  if (const Member* member = hub::member_on(members, host.id()))
    host.start_group(group, member->id);
}

/// A removed replica runs until it reports its removal. It may never learn of it, for example if it
/// was removed before it had any data, or falls asleep before a majority has refused it.
void Placement::retire(SimHost& host, const ReplicaId& replica) {
  const SimTime now = world_.clock.now();
  const SimTime removed_at = removed_at_.emplace(replica, now).first->second;
  const auto knows_of_removal = [&](const Member& member) {
    const SimReplica* other = fleet_.find(member.host_id(), replica.group);
    return other != nullptr &&
           *other->driver().membership() == world_.group(replica.group).members();
  };
  const bool is_forgotten =
      now >= removed_at + seconds(5) &&
      std::ranges::all_of(world_.group(replica.group).members().members, knows_of_removal);
  if (!is_forgotten && !world_.group(replica.group).dismissed.contains(replica.member))
    return host.start_group(replica.group, replica.member);
  if (host.is_old()) {
    retired_nodes_.insert(host.id());
    return;
  }
  if (SimReplica* running = host.find(replica.group)) {
    world_.mark("removed replica is stopped", host.id(), replica.group);
    return running->end();
  }
  host.erase_group(replica.group);
}

// --- members

void Placement::request(GroupId group, const MembershipChange& change) {
  const std::vector<SimReplica*> replicas = fleet_.replicas(group);
  if (replicas.empty()) return;
  SimReplica* replica = fleet_.leader(group);
  if (replica == nullptr || chance(world_.random, 30))
    replica = base::any_of(world_.random, replicas);
  world_.mark("membership change", replica->host().id(), group);
  world_.group(group).disturb(world_.clock.now());
  const SimTime deadline = changing_until_[group] = world_.clock.now() + seconds(4);
  if (world_.has_sites()) count(group, change);
  const auto done = [this, group, deadline, member = replica->member()](
                        error_code code, const driver::Proposed& proposed) {
    if (!code) world_.group(group).checks.acknowledged_change(member, proposed.index);
    if (code != Errc::commit_unknown && changing_until_[group] == deadline)
      changing_until_[group] = world_.clock.now();
  };
  replica->request([change, done](driver::Driver& driver) { driver.request_change(change, done); });
}

void Placement::count(GroupId group, const MembershipChange& change) {
  const MemberStep& step = change.steps.front();
  if (change.steps.size() > 1) world_.mark("joint change is requested", {}, group);
  if (step.operation == MemberOperation::make_witness)
    world_.mark("witness is requested as a voter", {}, group);
  if (step.operation == MemberOperation::make_learner &&
      world_.runs_witnesses(step.member.host_id()))
    world_.mark("witness is requested as a learner", {}, group);
}

std::optional<NodeId> Placement::unwanted_voter(GroupId group) const {
  const SimGroup& its = world_.group(group);
  for (const NodeId voter : its.members().voters) {
    if (!its.wanted.contains(its.members().find(voter)->host_id())) return voter;
  }
  return std::nullopt;
}

std::optional<MembershipChange> Placement::next_change(GroupId group) {
  SimGroup& its = world_.group(group);
  const Membership& members = its.members();
  if (members.is_joint()) return std::nullopt;  // the leader ends the joint phase
  if (!members.learners.empty()) return settle_learner(group, members.learners.front());
  for (const NodeId id : its.wanted) {
    if (hub::member_on(members, id) != nullptr) continue;
    const SimHost& host = *fleet_.hosts.at(id);
    if (!host.is_old() && (!host.is_responsive() || host.stored(group))) return std::nullopt;
    // On a host each attempt has a new ID, because an earlier one may still take effect.
    const Member newcomer = host.describe(host.is_old() ? id : NodeId{next_member_++});
    its.checks.added(newcomer.id, {{}, std::make_shared<const Membership>()});
    const Member known{newcomer.id, {}, newcomer.peer_urls, {}, {}, newcomer.host};
    if (host.runs_witnesses()) return add_witness(group, known);
    return MembershipChange{.steps = {{MemberOperation::make_learner, known, false}}};
  }
  const auto unwanted = unwanted_voter(group);
  if (!unwanted) return std::nullopt;
  return MembershipChange{.steps = {step_of(MemberOperation::remove, *unwanted)}};
}

/// Chooses among the ways to add a witness, and to remove the one that it replaces.
MembershipChange Placement::add_witness(GroupId group, const Member& witness) const {
  const auto unwanted = unwanted_voter(group);
  const bool replaces = unwanted && world_.group(group).members().is_witness(*unwanted);
  const MemberStep add{MemberOperation::make_witness, witness, false};
  switch (world_.random.below(replaces ? 4 : 2)) {
    case 0:
      return {.steps = {{MemberOperation::make_learner, witness, false}}};
    case 1:
      return {.steps = {add}};
    case 2:
      return {.steps = {add, step_of(MemberOperation::remove, *unwanted)}};
    default:
      return {.steps = {step_of(MemberOperation::remove, *unwanted)}};
  }
}

std::optional<MembershipChange> Placement::settle_learner(GroupId group, NodeId learner) const {
  const SimGroup& its = world_.group(group);
  const Member& described = *its.members().find(learner);
  if (!its.wanted.contains(described.host_id()))
    return MembershipChange{.steps = {step_of(MemberOperation::remove, learner)}};
  // It has not caught up yet, or it is a witness, which has itself converted.
  if (described.store == StoreId{0}) return std::nullopt;
  MembershipChange change{.steps = {step_of(MemberOperation::make_voter, learner)}};
  if (world_.has_sites() && chance(world_.random, 50)) return change;
  if (const auto unwanted = unwanted_voter(group))
    change.steps.push_back(step_of(MemberOperation::remove, *unwanted));
  return change;
}

// --- queries

bool Placement::is_remembered(GroupId group) const {
  const SimGroup& its = world_.group(group);
  return std::ranges::all_of(its.members().members, [&](const Member& member) {
    return its.checks.remembers_newest_members(member.id);
  });
}

bool Placement::is_placed(GroupId group) const {
  const SimGroup& its = world_.group(group);
  const Membership& members = its.members();
  const auto changing = changing_until_.find(group);
  if (changing != changing_until_.end() && changing->second > world_.clock.now()) return false;
  if (members.members.size() != its.wanted.size() || members.voters.size() != its.wanted.size() ||
      members.is_joint() || unwanted_voter(group))
    return false;
  const bool has_leftover = std::ranges::any_of(fleet_.hosts, [&](const auto& each) {
    const auto stored = each.second->disk().member_of(group);
    return stored && !members.contains(*stored);
  });
  return !has_leftover && !its.checks.has_pending_change();
}

void Placement::watch_steadiness(GroupId id) {
  SimGroup& group = world_.group(id);
  const SimTime now = world_.clock.now();
  if (group.keeps_quiet || now < group.steady_since) return;
  const SimReplica* leader = fleet_.leader(id);
  const auto follows = [&](const Member& member) {
    const SimReplica* replica = fleet_.find(member.host_id(), id);
    return replica != nullptr && are_in_touch(replica->host(), leader->host(), now) &&
           replica->driver().soft_state().leader == leader->member() &&
           replica->driver().term() == leader->driver().term() && replica->driver().is_published();
  };
  if (leader == nullptr || !std::ranges::all_of(group.members().members, follows) || !is_placed(id))
    group.steady_since = now;
  if (now < group.steady_since + milliseconds(2'500)) return;
  group.keeps_term = group.keeps_quiet = true;
  world_.mark("group must keep its term", leader->host().id(), id);
}

}  // namespace raftkit::testing
