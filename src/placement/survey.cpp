#include "placement/survey.hpp"

#include <algorithm>
#include <utility>

#include "raftkit/host_types.hpp"

#include "placement/join_policy.hpp"

namespace raftkit::placement {

void Survey::take(const HostList& list, Round round, const Rules& rules) {
  const std::uint64_t before = std::exchange(now, round.now);
  groups = {{kHostListGroup, {}}};
  for (const auto& [id, group] : list.groups)
    groups.try_emplace(id);
  std::erase_if(hosts, [&](const auto& each) { return !list.hosts.contains(each.first); });
  for (const auto& [id, listed] : list.hosts) {
    Host& host = hosts.try_emplace(id, Host{{}, now, now}).first->second;
    const auto report = round.reports.find(id);
    const bool has_reported = report != round.reports.end();
    const auto standing =
        has_reported ? JoinPolicy::standing_of(list, report->second) : JoinPolicy::Standing::member;
    const bool is_impostor = standing != JoinPolicy::Standing::member;
    if (!is_impostor && (has_reported || round.heard.contains(id))) host.heard_at = now;
    const bool is_replaced = standing == JoinPolicy::Standing::replaced;
    host.replaced_at = is_replaced ? std::optional(host.replaced_at.value_or(now)) : std::nullopt;
    if (list.is_in_maintenance(id)) host.excused_at = now;
    host.report.reset();
    if (has_reported && !is_impostor) {
      take_report(id, host.report.emplace(std::move(report->second)));
    } else {
      host.missed_at = now;
    }
  }
  note_troubles(before, rules);
  // A host measures its disk only once in an election timeout, so a finished move is kept until the
  // free space shows it. A group without a leader reports no move, although one may go on.
  std::erase_if(moves, [&](const auto& each) {
    const auto group = groups.find(each.first.first);
    return group == groups.end() || list.is_removed(group->first) ||
           (group->second.leader != NodeId{0} &&
            before > each.second.seen_at + rules.steady_ticks / 2);
  });
}

void Survey::note_moves(const std::vector<ShownMove>& under_way) {
  for (const ShownMove& shown : under_way) {
    Move& move = moves.try_emplace({shown.group, shown.to}, Move{{}, now, now}).first->second;
    move.from = shown.from;
    move.seen_at = now;
  }
}

void Survey::note_called_off(GroupId group, NodeId target) {
  hosts.at(target).failed_at[group] = now;
  if (!std::exchange(moves.at({group, target}).is_called_off, true)) ++called_off[group];
}

Survey::Trouble Survey::trouble_of(GroupId group, NodeId host) const {
  const auto trouble = troubles.find({group, host});
  return trouble != troubles.end() && trouble->second.seen_at == now ? trouble->second : Trouble();
}

void Survey::take_report(NodeId host, const HostReport& report) {
  for (std::size_t each = 0; each < report.stored.size(); ++each) {
    const auto group = groups.find(report.stored[each]);
    if (group == groups.end()) continue;
    group->second.stored_on.insert(host);
    if (report.disk && each < report.disk->sizes.size())
      group->second.bytes = std::max(group->second.bytes, report.disk->sizes[each]);
  }
  for (const Order& order : report.working) {
    if (groups.contains(order.group)) groups.at(order.group).working[host] = order;
  }
  for (const auto& [id, led] : report.led) {
    // A deposed leader may still report, and its view of the members is out of date.
    if (!groups.contains(id) || led.term <= groups.at(id).led.term) continue;
    groups.at(id).leader = host;
    groups.at(id).led = led;
  }
}

void Survey::add_trouble(const Place& place, std::uint64_t before, bool is_broken) {
  const auto [found, is_new] = troubles.try_emplace(place);
  Trouble& trouble = found->second;
  const std::uint64_t ticks =
      std::exchange(trouble.seen_at, now) == before && !is_new ? now - before : 0;
  trouble.ticks += ticks;
  if (is_broken) trouble.broken_ticks += ticks;
}

void Survey::note_member(GroupId group, const SeenMember& member, std::uint64_t before) {
  if (member.works) {
    const auto trouble = member.lags ? troubles.find({group, member.host}) : troubles.end();
    if (trouble != troubles.end()) trouble->second.ticks = trouble->second.broken_ticks;
    return;
  }
  if (!hosts.contains(member.host)) return;
  const std::optional<HostReport>& report = hosts.at(member.host).report;
  if (!report && hosts.at(member.host).excused_at == now) return;
  // A long command keeps all replicas busy alike, and a new one would be no faster.
  const bool are_all_busy = report && report->can_take &&
                            std::ranges::none_of(groups.at(group).led.members, &SeenMember::works);
  if (member.is_broken || !are_all_busy)
    add_trouble({group, member.host}, before, member.is_broken);
}

/// Kubernetes restarts a crashing pod at least every five minutes, and the default grace period is
/// ten. If each start counted as a recovery, the pod would never be replaced, so a recovery takes a
/// tenth of the grace period.
void Survey::note_troubles(std::uint64_t before, const Rules& rules) {
  for (const auto& [id, group] : groups) {
    for (const SeenMember& member : group.led.members)
      note_member(id, member, before);
  }
  for (const auto& [place, move] : moves) {
    const auto group = groups.find(place.first);
    if (group == groups.end() || group->second.leader == NodeId{0}) continue;
    const auto& members = group->second.led.members;
    const auto target = std::ranges::find(members, place.second, &SeenMember::host);
    if (target == members.end() && move.seen_at == before) add_trouble(place, before, false);
    if (target != members.end() && target->is_voter) called_off.erase(place.first);
  }
  const std::uint64_t recovery_ticks = std::max(rules.steady_ticks, rules.grace_ticks / 10);
  std::erase_if(troubles, [&](const auto& each) {
    const auto group = groups.find(each.first.first);
    if (group == groups.end() || !hosts.contains(each.first.second)) return true;
    const auto& members = group->second.led.members;
    return !members.empty() &&
           (now >= each.second.seen_at + recovery_ticks ||
            (!std::ranges::contains(members, each.first.second, &SeenMember::host) &&
             !moves.contains(each.first)));
  });
}

}  // namespace raftkit::placement
