// The decisions that move replicas and leaders.
#include <algorithm>
#include <tuple>
#include <utility>

#include "raftkit/host_types.hpp"

#include "hub/leaders.hpp"
#include "placement/planner.hpp"

namespace raftkit::placement {

using Kind = Order::Kind;

std::size_t Planner::wanted(GroupId group) const {
  if (group != kHostListGroup) return rules_.replicas;
  // Machines count instead of hosts. With one host for each core, several of five voters would
  // otherwise share a machine, and fail together.
  std::size_t machines = spread_.count_machines(active_);
  // With fewer than three kernels, no choice of voters survives the loss of any one.
  if (const std::size_t kernels = spread_.count_kernels(active_); kernels >= 3)
    machines = std::min(machines, kernels);
  // In the zones a, a, a, b and c, three voters survive the loss of any zone, and five do not.
  const bool has_room_for_five =
      spread_.count_zones(active_) < 3 || spread_.count_places(active_, 2) >= 5;
  return machines >= 5 && has_room_for_five
             ? 5
             : std::min<std::size_t>(std::max(machines, rules_.replicas), 3);
}

/// A broken target gets some time to come back, so that a mere restart does not cancel the move. A
/// long restore looks like a hang, so each further target gets twice as long for it.
bool Planner::has_failed(const Order& move) const {
  constexpr std::uint32_t most_doublings = 10;
  const auto known = survey_.moves.find({move.group, move.to});
  if (known != survey_.moves.end() && known->second.is_called_off) return true;
  const auto earlier = survey_.called_off.find(move.group);
  const std::uint32_t doublings = earlier == survey_.called_off.end() ? 0 : earlier->second;
  const Survey::Trouble trouble = survey_.trouble_of(move.group, move.to);
  return trouble.broken_ticks >= std::min(3 * rules_.steady_ticks, rules_.grace_ticks) ||
         trouble.ticks >= rules_.grace_ticks << std::min(doublings, most_doublings);
}

/// The host's report may be older than the leader's, so one report without the replica proves no
/// loss. A member that has never run gets longer, because a founder of the list listens for five
/// election timeouts before it starts its replica.
bool Planner::has_lost(const Group& group, NodeId host) const {
  const auto member = std::ranges::find(group.seen->led.members, host, &SeenMember::host);
  const auto listed = list_.groups.find(group.id);
  return survey_.hosts.at(host).report && !group.seen->stored_on.contains(host) &&
         listed != list_.groups.end() && listed->second.founders.empty() && member->is_broken &&
         survey_.trouble_of(group.id, host).broken_ticks >=
             (member->has_run ? 1 : 3) * rules_.steady_ticks;
}

/// A host that still stores an old replica cannot start a new one.
NodeId Planner::target_for(const Group& group, NodeId from, Hosts candidates) {
  std::erase_if(candidates, [&](NodeId host) {
    const auto& failed_at = survey_.hosts.at(host).failed_at;
    return host == from || group.seen->stored_on.contains(host) ||
           (failed_at.contains(group.id) && is_recent(failed_at.at(group.id)));
  });
  return spread_.best(group.id, candidates, without(group.voters, from));
}

Planner::Hosts Planner::with_room(Hosts candidates,
                                  const Group& group,
                                  Room::Purpose purpose) const {
  std::erase_if(candidates, [&](NodeId host) { return !room_.fits(group.id, host, purpose); });
  return candidates;
}

void Planner::order(Group& group, Kind kind, NodeId from, NodeId to) {
  group.is_busy = true;
  // The order names the membership that it was made for, so that a late order of a deposed
  // coordinator does no harm.
  plan_.orders[group.seen->leader].push_back(
      {kind, group.id, from, to, group.seen->led.members_since});
}

void Planner::count_move(const Order& move) {
  ShownMove& shown = plan_.overview.moves.emplace_back(ShownMove{move});
  if (const auto known = survey_.moves.find({move.group, move.to}); known != survey_.moves.end())
    shown.age_ticks = survey_.now - known->second.began_at;
  const LedGroup& led = survey_.groups.at(move.group).led;
  const auto learner = std::ranges::find(led.members, move.to, &SeenMember::host);
  if (learner != led.members.end()) shown.gap = learner->gap.value_or(Gap());
  if (shown.gap.error == Errc{}) shown.gap.error = led.move_error;
  shown.is_stuck = survey_.trouble_of(move.group, move.to).ticks >= 3 * rules_.steady_ticks;
  if (!shown.is_stuck) ++used_slots_;
  room_.count(move.group, move.from, move.to);
  if (move.group == kHostListGroup) return;
  --spread_.load[move.from];
  ++spread_.load[move.to];
}

void Planner::begin_move(Group& group, NodeId from, NodeId to) {
  order(group, Kind::move, from, to);
  count_move({Kind::move, group.id, from, to});
}

// --- what must move

/// The learner is the only record of a move, so the move outlasts any kill. A second record in the
/// list could disagree with the group after a kill.
void Planner::continue_move(Group& group) {
  if (!group.move || group.seen->led.is_joint) return;
  const NodeId from = group.move->from;
  const NodeId to = group.move->to;
  const bool is_failed = has_failed(*group.move);
  if (is_failed) plan_.failed_targets[group.id] = to;
  if (!std::ranges::contains(group.seen->led.members, to, &SeenMember::host)) return;
  const bool is_needless = from == NodeId{0} && group.voters.size() >= wanted(group.id);
  if (is_failed || is_needless || list_.hosts.at(to).is_retired)
    return order(group, Kind::remove, to);
  if (!group.is_busy) order(group, Kind::move, from, to);
}

void Planner::heal(Group& group) {
  if (group.is_busy) return;
  for (const SeenMember& member : group.seen->led.members) {
    const NodeId host = member.host;
    const ListedHost& listed = list_.hosts.at(host);
    // The grace period lets a host reboot without any move. Waiting gains nothing if the host has
    // lost the replica, is dead, or if an operator has retired it.
    const bool is_given_up =
        listed.is_retired || (listed.is_dead && !survey_.hosts.at(host).report);
    const bool is_overdue = survey_.trouble_of(group.id, host).ticks >= rules_.grace_ticks;
    if (member.is_voter &&
        (is_overdue || has_lost(group, host) || (is_given_up && member.is_broken)))
      return replace(group, host);
  }
  if (group.voters.size() < wanted(group.id)) return replace(group, {});
  const auto is_in_order = [this](const SeenMember& each) {
    return each.is_current() || list_.is_in_maintenance(each.host);
  };
  if (missing_.empty() && !std::ranges::all_of(group.seen->led.members, is_in_order))
    wait(group.id, "a replica does not work, or lags");
}

void Planner::vacate(Group& group) {
  const auto retired = std::ranges::find_if(
      group.voters, [this](NodeId host) { return list_.hosts.at(host).is_retired; });
  if (!group.is_busy && retired != group.voters.end()) replace(group, *retired);
}

void Planner::replace(Group& group, NodeId from) {
  const auto stays = [&](const SeenMember& each) {
    return each.host != from && each.is_current() && !each.is_witness &&
           !list_.is_cordoned(each.host);
  };
  if (from != NodeId{0} &&
      std::cmp_greater_equal(std::ranges::count_if(group.seen->led.members, stays),
                             wanted(group.id))) {
    wait(group.id, "a change is under way");
    return order(group, Kind::remove, from);
  }
  if (!may_begin_move()) return;
  NodeId to = target_for(group, from, with_room(targets_, group, Room::Purpose::healing));
  // An avoided host is still the last resort. Otherwise one group whose moves fail on every host
  // would keep all other groups from healing.
  if (to == NodeId{0})
    to = target_for(group, from, with_room(avoided_, group, Room::Purpose::healing));
  if (to != NodeId{0}) return begin_move(group, from, to);
  // A host cannot have two members of a group, so the lost one makes way for its successor.
  if (from != NodeId{0} && has_lost(group, from)) {
    wait(group.id, "a change is under way");
    return order(group, Kind::remove, from);
  }
  explain_lack_of_target(group, from);
}

void Planner::explain_lack_of_target(const Group& group, NodeId from) {
  lacks_room_ = true;
  if (target_for(group, from, targets_) != NodeId{0}) {
    if (room_.has_moves() && !rules_.is_forecast)
      return wait(group.id, "other moves must end first");
    without_target_[{Obstacle::Kind::no_room, from}].insert(group.id);
    return;
  }
  // The advice to add a host would be wrong if a spare host only has to erase its old replica.
  const auto has_old_replica = [&](NodeId host) {
    return group.seen->stored_on.contains(host) && !std::ranges::contains(group.voters, host);
  };
  if (std::ranges::any_of(targets_, has_old_replica))
    return wait(group.id, "an old replica has yet to be erased");
  const Hosts others = without(group.voters, from);
  const bool clashes = std::ranges::any_of(targets_, [&](NodeId host) {
    return !std::ranges::contains(group.voters, host) &&
           spread_.crowding(host, others) >= Spread::kClash;
  });
  using enum Obstacle::Kind;
  if (group.id != kHostListGroup || from != NodeId{0})
    without_target_[{clashes ? no_machine : no_host, from}].insert(group.id);
}

/// It prefers the smallest replica that suffices, and otherwise the largest.
void Planner::relieve(NodeId host) {
  if (!room_.is_above_limit(host)) return;
  lacks_room_ = true;
  // Without this message, the status would look settled while the host is still above its limit.
  if (room_.excess_of(host) == 0)
    return say(host, " is low on disk space until it has erased the replicas that leave it");
  std::vector<Group*> own;
  for (Group& group : groups_) {
    if (!group.is_busy && group.id != kHostListGroup && std::ranges::contains(group.voters, host))
      own.push_back(&group);
  }
  std::ranges::stable_sort(own, {}, [excess = room_.excess_of(host)](const Group* each) {
    const std::uint64_t bytes = each->seen->bytes;
    return std::pair(bytes < excess, bytes < excess ? excess - bytes : bytes);
  });
  for (Group* group : own) {
    if (room_.excess_of(host) == 0 || !may_begin_move()) return;
    const Hosts others = without(group->voters, host);
    const NodeId to = target_for(*group, host, with_room(targets_, *group, Room::Purpose::other));
    // The move must not crowd a zone, because the group might then not survive that zone's loss.
    if (to != NodeId{0} && spread_.crowding(to, others) <= spread_.crowding(host, others))
      begin_move(*group, host, to);
  }
  if (own.empty() || room_.excess_of(host) == 0) return;
  const std::string& zone = list_.hosts.at(host).zone;
  if (room_.has_moves()) return say(host, " is low on disk space, and other moves must end first");
  say(host,
      " is low on disk space, and no host has room; free some, or add a host" +
          (zone.empty() ? "" : " in the zone " + zone),
      Obstacle::Kind::known);
}

// --- what is better elsewhere

/// Returns the voter whose zone has the most others, and of those the one with the highest load.
NodeId Planner::most_crowded(const Group& group) {
  return std::ranges::max(group.voters, {}, [&](NodeId host) {
    return std::pair(spread_.crowding(host, without(group.voters, host)), spread_.load[host]);
  });
}

/// One host with a wrong value must not remove replicas once it coordinates, so all hosts must
/// report the same value. A group that has more voters than most_replicas had them before the
/// cluster took it over, and keeps them.
void Planner::shed(Group& group) {
  const std::size_t voters = group.voters.size();
  const auto agrees = [this](NodeId host) {
    const auto& report = survey_.hosts.at(host).report;
    return report && report->replicas == rules_.replicas;
  };
  if (!is_calm_ || group.is_busy || !group.is_whole || voters <= wanted(group.id) ||
      (group.id != kHostListGroup && voters > list_.most_replicas) ||
      std::ranges::any_of(group.seen->led.members, &SeenMember::is_witness) ||
      !std::ranges::all_of(active_, agrees))
    return;
  const NodeId from = most_crowded(group);
  if (group.id != kHostListGroup) --spread_.load[from];
  wait(group.id, "a change is under way");
  order(group, Kind::remove, from);
}

void Planner::separate(Group& group, std::size_t zones, std::size_t kernels) {
  if (!is_calm_ || group.is_busy || !group.is_whole || !may_begin_move() ||
      !spread_.could_improve(group.voters, zones, kernels))
    return;
  const auto crowding_of = [&](NodeId host, NodeId leaving) {
    return spread_.crowding(host, without(group.voters, leaving));
  };
  const NodeId from = most_crowded(group);
  const NodeId to = target_for(group, from, with_room(targets_, group, Room::Purpose::other));
  if (to != NodeId{0} && crowding_of(to, from) < crowding_of(from, from))
    return begin_move(group, from, to);
  // The list of hosts is created before the machines are known. Its surplus voters on one machine
  // would fail together, so the list gives them up.
  if (crowding_of(from, from) >= Spread::kClash && group.voters.size() > wanted(group.id))
    return order(group, Kind::remove, from);
  if (group.seen->stored_on.size() > group.voters.size())
    wait(group.id, "an old replica has yet to be erased");
}

/// Returns the fullest voter that could give its replica to `to` at no cost to the zones, or 0. The
/// giver needs two replicas more than `to`. With a difference of one, the hosts would only swap
/// their loads, and the moves would never end.
NodeId Planner::fullest_giver(const Group& group, NodeId to) {
  NodeId fullest{0};
  auto least_load = spread_.load[to] + 2;
  for (const NodeId from : group.voters) {
    if (spread_.load[from] < least_load) continue;
    const Hosts others = without(group.voters, from);
    if (spread_.crowding(to, others) > spread_.crowding(from, others)) continue;
    fullest = from;
    least_load = spread_.load[from];
  }
  return fullest;
}

/// A host without room leaves `takers`, so that the next one of its zone gets a turn. A group of
/// which the target still stores an old replica comes last, and must wait.
bool Planner::even_out_one(Hosts& takers) {
  for (const NodeId to : spread_.emptiest(takers)) {
    bool lacks_room = false;
    std::tuple<bool, std::int64_t, std::uint64_t> most;
    std::optional<std::pair<Group*, NodeId>> chosen;
    for (Group& group : groups_) {
      if (group.is_busy || !group.is_whole || group.id == kHostListGroup ||
          std::ranges::contains(group.voters, to))
        continue;
      if (!room_.fits(group.id, to, Room::Purpose::other)) {
        lacks_room = true;
        continue;
      }
      const NodeId from = fullest_giver(group, to);
      if (from == NodeId{0}) continue;
      const bool can_begin = !group.seen->stored_on.contains(to);
      const std::tuple weight(can_begin, spread_.load[from], hub::default_rank(group.id, to));
      if (weight < most) continue;
      most = weight;
      chosen.emplace(&group, from);
    }
    if (std::get<bool>(most)) {
      begin_move(*chosen->first, chosen->second, to);
      return true;
    }
    // Without this reason, the status would look settled seconds before a move begins.
    if (chosen) wait(chosen->first->id, "an old replica has yet to be erased");
    if (lacks_room) return std::erase(takers, to) > 0;
  }
  return false;
}

/// It only names the wanted leaders, and driver::LeaderHandover has the last word. Each transfer
/// holds the group's proposals for a moment, so a round has only a few.
void Planner::even_out_leaders() {
  constexpr std::size_t most_transfers = 32;
  std::map<NodeId, std::uint64_t> leaders = plan_.overview.leaders;
  const auto may_lead = [this](const SeenMember& each) {
    const Survey::Host& host = survey_.hosts.at(each.host);
    return each.works && !each.is_poor_successor && !each.is_witness &&
           survey_.now >= host.missed_at + rules_.steady_ticks && host.report.value().can_take &&
           !list_.hosts.at(each.host).is_retired && !list_.is_cordoned(each.host);
  };
  // The leader counts do not show a transfer that is under way, so planning from them could take
  // too many leaders from one host.
  for (const auto& [id, seen] : survey_.groups) {
    if (std::ranges::any_of(seen.working,
                            [](const auto& each) { return each.second.kind == Kind::lead; }))
      return;
  }
  std::size_t transfers = 0;
  for (Group& group : groups_) {
    if (group.is_busy || group.id == kHostListGroup || transfers == most_transfers) continue;
    const NodeId from = group.seen->leader;
    NodeId to = from;
    for (const SeenMember& member : group.seen->led.members) {
      if (leaders[member.host] < leaders[to] && may_lead(member)) to = member.host;
    }
    // With a difference of one, the two hosts would only swap their counts in every round.
    if (leaders[from] < leaders[to] + 2) continue;
    --leaders[from];
    ++leaders[to];
    ++transfers;
    wait(group.id, "a change is under way");
    order(group, Kind::lead, from, to);
  }
}

}  // namespace raftkit::placement
