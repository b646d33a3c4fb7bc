#include "control/stakes.hpp"

#include <algorithm>
#include <utility>

#include "base/text/text.hpp"

namespace raftkit::control {

namespace {

Error refusal(const std::string& why) {
  return {Errc::invalid_argument, why};
}

struct Remains {
  std::size_t voters = 0;
  std::set<NodeId> running;  ///< They can vote.
  std::set<NodeId> working;  ///< They are also healthy, and have caught up.
  std::size_t copies = 0;    ///< of the newest data
};

/// Returns whether one of the hosts has working links to enough of the others for a quorum.
bool is_quorum(const ClusterView& view, const std::set<NodeId>& hosts, std::size_t voters) {
  const auto is_cut = [&view](NodeId from, NodeId to) {
    return view.hosts.contains(to) && view.hosts.at(to).broken_links.contains(from);
  };
  return std::ranges::any_of(hosts, [&](NodeId leader) {
    const auto follows = [&](NodeId each) {
      return !is_cut(leader, each) && !is_cut(each, leader);
    };
    return std::cmp_greater(2 * std::ranges::count_if(hosts, follows), voters);
  });
}

/// Returns the hosts of the healthy replicas that have the newest log.
std::set<NodeId> newest_logs(const GroupView& group) {
  EntryId newest;
  std::set<NodeId> hosts;
  for (const auto& [host, own] : group.replicas) {
    if (!own.is_sound || own.last < newest) continue;
    if (std::exchange(newest, own.last) != own.last) hosts.clear();
    hosts.insert(host);
  }
  return hosts;
}

bool has_newest_data(const GroupView& group, const MemberReport& member) {
  const ReplicaReport* own = group.report_of(member);
  return own == nullptr ? member.match >= group.goal && !member.is_witness
                        : own->is_sound && own->last.index >= group.goal;
}

Remains remains_of(const ClusterView& view,
                   const GroupView& group,
                   Step step,
                   const std::set<NodeId>& hosts) {
  Remains left;
  const std::set<NodeId> gone = step == Step::add_voter ? std::set<NodeId>() : hosts;
  std::set<NodeId> newcomers = step == Step::add_voter ? hosts : std::set<NodeId>();
  for (const MemberReport& member : group.newest.members) {
    const bool is_voter = newcomers.erase(member.host) > 0 || member.is_voter;
    if (!is_voter || (step == Step::remove && gone.contains(member.host))) continue;
    ++left.voters;
    if (gone.contains(member.host) || !view.runs(group, member)) continue;
    if (has_newest_data(group, member)) ++left.copies;
    // A cordoned host may stop at any time after the step.
    if (!hosts.empty() && view.list != nullptr && view.list->is_cordoned(member.host)) continue;
    left.running.insert(member.host);
    if (view.works(group, member)) left.working.insert(member.host);
  }
  // A host starts a new witness when the leader invites it. A single member needs an operator.
  for (const NodeId host : newcomers) {
    ++left.voters;
    if (!view.has_hosts || !view.hosts.contains(host) || !view.hosts.at(host).is_reached) continue;
    left.running.insert(host);
    left.working.insert(host);
  }
  // Without a leader, the commit index is unknown, so only the newest logs are sure to reach it.
  if (group.leader == NodeId{0})
    left.copies = static_cast<std::size_t>(std::ranges::count_if(
        newest_logs(group), [&](NodeId each) { return !gone.contains(each); }));
  return left;
}

/// A host that answers may know a newer history, and one that refuses a handshake is not dead.
Result<void> check_is_known(const ClusterView& view, NodeId id) {
  const HostView& host = view.hosts.at(id);
  if (host.state == HostView::State::up) return {};
  if (host.is_reached)
    return refusal(view.name_of(id) +
                   " is still connected to a member, but does not report here: stop it, or try "
                   "again when the connection has ended");
  if (host.refusal() == nullptr) return {};
  return refusal(
      "a process runs at the address of " + view.name_of(id) + ", but the handshake fails (" +
      host.refusal()->error +
      "). Fix that error. If that member was recovered, join it with an empty directory. If "
      "the process has none of the data, stop it first");
}

/// The group may have moved since this host last heard of it, so such a host need not be a member.
Result<void> check_both_directions(const ClusterView& view) {
  if (view.one_way.empty()) return {};
  return refusal(
      view.name_of(view.one_way.front()) +
      " runs, but a connection with it fails in one direction, so it may have newer "
      "data. Open the peer port in both directions, or stop that process. If it has just "
      "been switched off, try again within a minute");
}

}  // namespace

Result<std::string> weigh(const ClusterView& view,
                          GroupId id,
                          Step step,
                          const std::set<NodeId>& hosts) {
  const GroupView& group = view.groups.at(id);
  const std::string name = view.has_hosts ? describe({id}) : "the cluster";
  const Remains now = remains_of(view, group, step, {});
  const Remains left = remains_of(view, group, step, hosts);
  const auto can_vote = [&](const Remains& one) {
    return is_quorum(view, one.running, one.voters);
  };
  const auto can_work = [&](const Remains& one) {
    return is_quorum(view, one.working, one.voters);
  };
  std::vector<std::string> working;
  for (const NodeId host : left.working)
    working.push_back(view.name_of(host));
  std::ranges::sort(working);
  std::string facts =
      "Voters afterwards: " + std::to_string(left.voters) +
      ". Of those, these work: " + (working.empty() ? "none" : config::join(working)) +
      ". Healthy copies of the newest data: " + std::to_string(left.copies) + ".";
  if ((step == Step::remove || step == Step::add_voter) && !can_vote(now))
    return refusal(name + " has no quorum, so its members cannot change. See `raftkit-ctl status`");
  if (step != Step::stop && left.copies == 0 && now.copies > 0)
    return refusal(name + " would lose the newest data that can be reached. " + facts);
  const bool is_needed = step == Step::stop && left.running != now.running && !can_work(left);
  if (is_needed || (can_vote(now) && !can_vote(left)) || (can_work(now) && !can_work(left)))
    return refusal(name + " would have no working quorum" +
                   (view.has(Code::link_down) ? ", also because links are down. " : ". ") + facts);
  return facts;
}

/// A host that restarts reads its own files again, and needs a new connection to each other host.
Result<void> check_stop(const ClusterView& view, const std::set<NodeId>& hosts) {
  std::string cause;
  for (const Problem& each : view.problems) {
    if (each.code == Code::certificate_expired || each.code == Code::certificate_refused ||
        (each.code == Code::certificates_kept && hosts.contains(each.host)))
      return refusal("a member that stops could not return. " + each.text);
    if (cause.empty() && !(each.code == Code::cordoned && hosts.contains(each.host)))
      cause = " " + each.text;
  }
  const auto is_named = [&hosts](const MemberReport& each) { return hosts.contains(each.host); };
  for (const auto& [id, group] : view.groups) {
    if (std::ranges::none_of(group.newest.members, is_named)) continue;
    if (const auto left = weigh(view, id, Step::stop, hosts); !left)
      return refusal(left.error().message() + cause);
  }
  return {};
}

Result<void> check_survivor(const ClusterView& view, GroupId id, NodeId host) {
  const GroupView& lost = view.groups.at(id);
  // Any host can create the list again, but none may still have a replica of it.
  const bool founds_list = id == kHostListGroup && lost.replicas.empty();
  if (lost.leader != NodeId{0} && view.has_quorum(lost))
    return refusal("the group has a leader, and needs no recovery");
  for (const auto& [other, seen] : view.hosts) {
    if (!founds_list && !std::ranges::contains(lost.newest.members, other, &MemberReport::host))
      continue;
    if (auto known = check_is_known(view, other); !known) return known;
  }
  if (auto known = check_both_directions(view); !known) return known;
  if (founds_list) return {};
  if (view.has_quorum(lost)) return refusal("the group has a quorum, and needs no recovery");
  const auto own = lost.replicas.find(host);
  if (own == lost.replicas.end() || !own->second.is_sound)
    return refusal("there is no healthy copy of the data here: run this on another survivor");
  GroupView members = lost;
  std::erase_if(members.replicas, [](const auto& each) {
    return !std::ranges::contains(each.second.members, each.first, &MemberReport::host);
  });
  if (!members.replicas.contains(host)) return refusal("this member was removed");
  const std::set<NodeId> best = newest_logs(members);
  if (best.contains(host)) return {};
  return refusal(view.name_of(*best.begin()) + " has a newer log: run this there");
}

/// The hosts of one restore start one after the other, so each may meet the others' new replicas.
/// Those list this host as a founder that has never run.
Result<void> check_restore(const ClusterView& view, GroupId id) {
  const auto awaits_self = [&view](const MemberReport& each) {
    return each.host == view.self && each.is_voter && !each.has_run;
  };
  for (const auto& [host, other] : view.groups.at(id).replicas) {
    if (host == view.self || !other.is_sound || std::ranges::any_of(other.members, awaits_self))
      continue;
    return refusal(view.name_of(host) + " has a healthy replica up to entry " +
                   to_string(other.last.index) +
                   ", which may be newer than the backup: recover the group there instead");
  }
  for (const MemberReport& member : view.groups.at(id).newest.members) {
    if (auto known = check_is_known(view, member.host); !known) return known;
  }
  return check_both_directions(view);
}

}  // namespace raftkit::control
