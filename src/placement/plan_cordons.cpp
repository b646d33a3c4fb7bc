// The decisions that let cordoned hosts stop.
#include <algorithm>
#include <tuple>
#include <utility>

#include "placement/planner.hpp"

namespace raftkit::placement {

/// All reports answer a poll with this list, and a host ignores the orders of an older one. So no
/// move can begin any more that this round does not see.
void Planner::review_cordons() {
  Overview& overview = plan_.overview;
  for (const auto& [id, seen] : survey_.groups) {
    for (const NodeId host : list_.is_removed(id) ? Hosts() : cordoned_in(id, seen)) {
      if (const char* const need = overview.needed.contains(host) ? nullptr : need_of(seen))
        overview.needed[host] = name_of_group(id) + ": " + need;
    }
  }
  overview.may_stop = cordoned_;
  std::erase_if(overview.may_stop, [&](NodeId host) { return overview.needed.contains(host); });
  // These steps also run during a pause.
  std::map<NodeId, std::uint64_t> leaders = overview.leaders;
  for (Group& group : groups_) {
    const LedGroup& led = group.seen->led;
    if (led.is_joint) continue;
    if (group.move && list_.is_cordoned(group.move->to) &&
        std::ranges::contains(led.members, group.move->to, &SeenMember::host)) {
      order(group, Order::Kind::remove, group.move->to);
    } else if (list_.is_cordoned(group.seen->leader)) {
      lead_elsewhere(group, leaders);
    }
  }
}

Planner::Hosts Planner::cordoned_in(GroupId id, const Survey::Group& seen) const {
  const auto listed = list_.groups.find(id);
  Hosts hosts = cordoned_;
  std::erase_if(hosts, [&](NodeId host) {
    const auto arrives = [host](const auto& each) { return each.second.to == host; };
    if (seen.leader != NodeId{0})
      return !std::ranges::contains(seen.led.members, host, &SeenMember::host) &&
             std::ranges::none_of(seen.working, arrives);
    return !seen.stored_on.contains(host) && !survey_.moves.contains({id, host}) &&
           (listed == list_.groups.end() || !std::ranges::contains(listed->second.hosts, host));
  });
  return hosts;
}

const char* Planner::need_of(const Survey::Group& seen) const {
  const auto is_cordoned = [this](NodeId host) { return list_.is_cordoned(host); };
  if (seen.leader == NodeId{0}) return "no leader has reported";
  for (const auto& [host, work] : seen.working) {
    if (is_cordoned(work.to)) return "a move to a cordoned host must end first";
  }
  if (is_cordoned(seen.leader)) return "its leader is still on a cordoned host";
  const std::vector<SeenMember>& members = seen.led.members;
  const auto removes = [](const auto& each) { return each.second.kind == Order::Kind::remove; };
  const auto arrives = [&](const SeenMember& each) {
    return !each.is_voter && is_cordoned(each.host);
  };
  if (seen.led.is_joint || std::ranges::any_of(seen.working, removes) ||
      std::ranges::any_of(members, arrives))
    return "a change of its members must end first";
  const auto remains = [&](const SeenMember& each) {
    return each.is_voter && each.is_current() && !is_cordoned(each.host);
  };
  return 2 * std::ranges::count_if(members, remains) >
                 std::ranges::count(members, true, &SeenMember::is_voter)
             ? nullptr
             : "its other voters are no working quorum";
}

/// Even a poor successor is better than a leader that is about to stop.
void Planner::lead_elsewhere(Group& group, std::map<NodeId, std::uint64_t>& leaders) {
  const Survey::Group& seen = *group.seen;
  std::optional<std::tuple<bool, std::uint64_t, NodeId>> best;
  for (const SeenMember& each : seen.led.members) {
    if (!each.is_voter || each.is_witness || !each.is_current() || list_.is_cordoned(each.host))
      continue;
    const std::tuple rank(each.is_poor_successor, leaders[each.host], each.host);
    best = std::min(rank, best.value_or(rank));
  }
  if (!best) return;
  ++leaders[std::get<NodeId>(*best)];
  wait(group.id, "a change is under way");
  order(group, Order::Kind::lead, seen.leader, std::get<NodeId>(*best));
}

/// The list admits a cordon by the voters that it knows, and a move may have ended meanwhile. The
/// host that was cordoned last has not been allowed to stop, so it gives its replica up.
void Planner::regain_quorum(Group& group) {
  if (group.is_busy) return;
  std::size_t away = 0;
  NodeId last;
  for (const NodeId host : cordoned_) {
    if (!std::ranges::contains(group.voters, host)) continue;
    ++away;
    last = host;
  }
  if (away > 0 && 2 * away >= group.voters.size() && group.voters.size() >= wanted(group.id))
    replace(group, last);
}

}  // namespace raftkit::placement
