// The membership changes that the simulated operator asks for.
#include <algorithm>
#include <cstdint>
#include <vector>

#include "testing/simulation/operator/sim_operator.hpp"

namespace raftkit::testing {

namespace {

MemberStep addition(MemberOperation operation, const SimReplica& newcomer) {
  const Member self = newcomer.host().describe(newcomer.id());
  return {operation, {self.id, {}, self.peer_urls, {}, {}, self.host}};
}

MemberStep removal(NodeId member) {
  return {MemberOperation::remove, Member{member}, true};
}

/// A member that has just joined knows none yet, and is asked about the newest ones.
std::vector<NodeId> voters_known_to(const SimReplica& replica) {
  const std::vector<NodeId>& known = replica.driver().membership()->voters;
  return known.empty() ? replica.group().membership().voters : known;
}

}  // namespace

/// A single Node cannot address members whose IDs differ from those of their hosts.
bool SimOperator::may_change(const SimGroup& group) const {
  // Only a leader can invite an owned witness, so the group must not come to need its vote.
  const auto is_invited = [](const Member& each) {
    return each.is_witness && each.store == StoreId{0};
  };
  if (world_.options.owned && std::ranges::any_of(group.membership().members, is_invited))
    return false;
  return !awaits_replacements() && !moves_.contains(group.id) &&
         !(world_.has_hosts() && group.has_single_node());
}

/// While one of three has a damaged disk, the other two are needed.
bool SimOperator::may_reduce(std::size_t voters) const {
  const std::size_t fewest = world_.has_hosts() || world_.options.witness ? 2 : 3;
  return voters > fewest && std::ranges::none_of(world_.hosts, [](const auto& each) {
           return each.second->log().is_damaged() && !each.second->faults.is_lost;
         });
}

SimHost* SimOperator::free_host(const SimGroup& group, Site site) {
  for (const auto& [id, host] : world_.hosts) {
    // A damaged disk will be lost, and only the groups that it had then are sure to survive that.
    // A host that owns its replicas must clear a removed one out of the way by itself.
    const bool is_free = !host->faults.is_lost && !host->log().is_damaged() &&
                         (world_.options.owned || !host->log().member_of(group.id)) &&
                         hub::member_on(group.membership(), id) == nullptr;
    if (!is_free || (world_.options.witness && host->site() != site)) continue;
    // A single Node cannot come back after its removal, but a witness may still wait to be added.
    if (!host->is_node() || site == Site::third) return host.get();
  }
  const std::size_t most = world_.has_hosts() ? world_.options.nodes + 2 : kMostHosts;
  return world_.hosts.size() < most || site == Site::third ? &world_.add_host(site) : nullptr;
}

/// Each attempt on a host has a new ID, because an earlier one may still take effect. A leader
/// invites only a member whose ID differs from that of its host.
SimReplica* SimOperator::new_replica(SimGroup& group, Site site) {
  const std::size_t hosts = world_.hosts.size();
  SimHost* host = free_host(group, site);
  if (host == nullptr) return nullptr;
  const bool is_new = world_.hosts.size() > hosts;
  if (!is_new && host->is_node()) return group.replicas.at(host->id());
  SimReplica& replica = host->add_replica(
      group, is_new && !world_.options.owned ? host->id() : NodeId{next_member_++});
  if (is_new) look_after(*host);
  return &replica;
}

SimReplica* SimOperator::join(SimReplica& by, std::uint32_t choice) {
  if (!may_change(by.group())) return nullptr;
  const auto site = static_cast<Site>(choice / 512 % (world_.options.witness ? 3 : 2));
  if (site == Site::third && world_.options.owned) return nullptr;  // It moves its witness.
  if (site == Site::third) return add_witness(by, choice);
  SimReplica* newcomer = new_replica(by.group(), site);
  if (newcomer == nullptr) return nullptr;

  // Only a leader can invite an owned replica, so the group must not need its vote to have one.
  // Nor must it need a member whose limit it does not know yet.
  const bool learns = choice % 2 == 0 || world_.options.owned || world_.settings.has_unequal_limits;
  MembershipChange change{
      .steps = {addition(learns ? MemberOperation::make_learner : MemberOperation::make_voter,
                         *newcomer)}};
  // In place of another one, through a joint phase.
  const auto voters = voters_known_to(by);
  if (choice % 3 == 0 && (!learns || may_reduce(voters.size()))) {
    last_reduction_ = world_.now();
    change.steps.push_back({MemberOperation::remove, Member{voters[choice / 3 % voters.size()]}});
  }
  if (choice / 64 % 4 == 0) change.transition = Transition::joint_explicit;
  const bool is_promoted = learns && choice / 256 % 2 == 0;
  by.change_membership(change, [&by, id = newcomer->id(), is_promoted](error_code code) {
    if (!code && is_promoted) by.promote(id);
  });
  return newcomer;
}

bool SimOperator::reduce(SimReplica& by, MemberOperation operation, std::uint32_t choice) {
  const auto voters = voters_known_to(by);
  if (!may_change(by.group()) || !may_reduce(voters.size())) return false;
  last_reduction_ = world_.now();
  const auto ask = [&](std::uint32_t which) {
    MembershipChange change{.steps = {{operation, Member{voters[which % voters.size()]}, true}}};
    if (choice / 64 % 4 == 0) change.transition = Transition::joint_explicit;
    by.change_membership(change);
  };
  ask(choice / 8);
  // Two at once: the second must not begin before the first has ended.
  if (choice % 4 == 0 && may_reduce(voters.size() - 1)) ask(choice / 8 + 1);
  return true;
}

// --- moves

bool SimOperator::may_move(const SimGroup& group) const {
  return !moves_.contains(group.id) && !group.membership().is_joint() &&
         !group.may_have_open_order();
}

bool SimOperator::move(SimGroup& group, std::uint32_t voter, std::uint32_t choice) {
  if (!may_change(group) || !may_move(group)) return false;
  const std::vector<NodeId>& voters = group.membership().voters;
  const SimHost& from = group.replicas.at(voters[voter % voters.size()])->host();
  // The others must be a quorum without a witness that moves.
  if (from.runs_witnesses() && voters.size() < 3) return false;
  const SimHost* to = free_host(group, from.site());
  if (to == nullptr) return false;
  const bool only_gains = choice % 8 == 0 && !from.runs_witnesses();
  SimMove& move =
      moves_.try_emplace(group.id, world_, group, only_gains ? nullptr : &from, *to).first->second;
  // The removal may come after the promotion, and then costs a voter.
  if (choice % 8 == 1 && may_reduce(voters.size())) {
    last_reduction_ = world_.now();
    move.plan_to_call_off();
  }
  move.look_after();
  return true;
}

// --- witnesses

bool SimOperator::lacks_witness(const SimGroup& group) const {
  // A lone voter would need the vote of an owned witness, which only a leader can invite.
  if (world_.options.owned && group.membership().voters.size() == 1) return false;
  return world_.options.witness &&
         std::ranges::none_of(group.membership().members, [&](const Member& each) {
           return group.replicas.at(each.id)->is_witness();
         });
}

/// The witness is added as a voter, perhaps in place of another, or as a learner that has itself
/// converted. Only a first one is sure to be converted, because witnesses must stay a minority.
SimReplica* SimOperator::add_witness(SimReplica& by, std::uint32_t choice) {
  SimGroup& group = by.group();
  SimReplica* witness = new_replica(group, Site::third);
  const bool learns = choice % 2 == 0 && lacks_witness(group) && !world_.options.owned;
  MembershipChange change{
      .steps = {addition(learns ? MemberOperation::make_learner : MemberOperation::make_witness,
                         *witness)}};
  for (const Member& member : group.membership().members) {
    if (member.is_witness && choice % 2 == 0) change.steps.push_back(removal(member.id));
  }
  world_.marks.hit_if(learns, "witness: added as a learner");
  by.change_membership(change);
  next_order_[group.id] = world_.now() + seconds(4);
  return witness;
}

// --- lost disks

/// All others must have what they had, and enough of them must vote, also if an order that takes a
/// vote is still on its way.
bool SimOperator::can_lose(const SimHost& host) const {
  constexpr SimTime longest_order = seconds(15);
  if (world_.hosts.size() >= kMostHosts + 3 || host.faults.is_lost || world_.options.witness)
    return false;
  if (world_.settings.is_beyond_model) return true;
  if (world_.now() < last_reduction_ + longest_order || !may_reduce(kMostHosts)) return false;

  return std::ranges::all_of(world_.groups, [&](const auto& each) {
    const SimGroup& group = each.second;
    const Member* member = hub::member_on(group.membership(), host.id());
    if (!may_change(group) || !group.is_membership_settled()) return false;
    // The placement may yet move a replica to the host.
    if (member == nullptr)
      return world_.options.placed ? group.membership().voters.size() > 2 : world_.has_hosts();
    return group.membership().voters.size() > 2 &&
           std::ranges::all_of(group.members(), [&](const SimReplica* other) {
             return group.checks.remembers_store(other->id(), member->id);
           });
  });
}

/// What the documentation tells people to do: one change of the membership. If an earlier order was
/// carried out, this one does nothing.
void SimOperator::replace(SimReplica& by, const SimReplica& lost) {
  if (lost.host().faults.down > 0) return;  // The operator first tries to start it again.
  SimGroup& group = by.group();
  SimHost*& successor = successors_[lost.host().id()];
  if (successor == nullptr)
    world_.marks.hit(lost.host().log().is_damaged()
                         ? SimMarks::Mark("damage: member replaced")
                         : SimMarks::Mark("identity: member replaced whose disk was lost"));
  if (successor == nullptr || successor->faults.is_lost)
    successor = &world_.add_host(lost.host().site());
  if (world_.options.owned) {
    if (!may_move(group)) return;
    if (group.membership().is_learner(lost.id()) ||
        hub::member_on(group.membership(), successor->id()) != nullptr)
      return by.change_membership({.steps = {removal(lost.id())}});
    moves_.try_emplace(group.id, world_, group, &lost.host(), *successor);
    return;
  }
  if (!group.replicas.contains(successor->id())) successor->add_replica(group, successor->id());

  const auto role = group.membership().is_voter(lost.id()) ? MemberOperation::make_voter
                                                           : MemberOperation::make_learner;
  by.change_membership(
      {.steps = {removal(lost.id()), addition(role, *group.replicas.at(successor->id()))}});
}

}  // namespace raftkit::testing
