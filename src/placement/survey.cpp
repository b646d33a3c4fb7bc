#include "placement/survey.hpp"

#include <utility>

#include "raftkit/host_types.hpp"

namespace raftkit::placement {

void Survey::take(const HostList& list, Round round) {
  now = round.now;
  groups = {{kHostListGroup, {}}};
  for (const auto& [id, group] : list.groups)
    groups.try_emplace(id);
  std::erase_if(hosts, [&](const auto& each) { return !list.hosts.contains(each.first); });
  for (const auto& [id, listed] : list.hosts) {
    Host& host = hosts.try_emplace(id, Host{{}, now, now}).first->second;
    const auto report = round.reports.find(id);
    const bool has_reported = report != round.reports.end();
    const bool is_impostor = has_reported && listed.member.store != StoreId{0} &&
                             listed.member.store != report->second.self.member.store;
    if (!is_impostor && (has_reported || round.heard.contains(id))) host.heard_at = now;
    const bool is_replaced =
        is_impostor && list.origin != 0 && report->second.origin == list.origin;
    host.replaced_at = is_replaced ? std::optional(host.replaced_at.value_or(now)) : std::nullopt;
    host.report.reset();
    if (has_reported && !is_impostor) {
      take_report(id, host.report.emplace(std::move(report->second)));
    } else {
      host.missed_at = now;
    }
  }
  note_broken();
}

void Survey::take_report(NodeId host, const HostReport& report) {
  for (const GroupId id : report.stored) {
    if (groups.contains(id)) groups.at(id).stored_on.insert(host);
  }
  for (const Order& order : report.working) {
    if (groups.contains(order.group)) groups.at(order.group).working[host] = order;
  }
  for (const auto& [id, led] : report.led) {
    if (!groups.contains(id) || led.term <= groups.at(id).led.term) continue;
    groups.at(id).leader = host;
    groups.at(id).led = led;
  }
}

void Survey::note_broken() {
  const auto before = std::exchange(broken_since, {});
  for (const auto& [id, group] : groups) {
    for (const SeenMember& member : group.led.members) {
      if (!member.is_broken) continue;
      const auto known = before.find({id, member.host});
      broken_since[{id, member.host}] = known == before.end() ? now : known->second;
    }
  }
}

}  // namespace raftkit::placement
