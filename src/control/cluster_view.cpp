#include "control/cluster_view.hpp"

#include <algorithm>
#include <cctype>

#include "raftkit/host_types.hpp"

#include "base/text/text.hpp"

namespace raftkit::control {

namespace {

using State = HostView::State;

std::optional<NodeId> id_in(std::string_view word) {
  return parse_node_id(word.starts_with("0x") ? word.substr(2) : word);
}

void take_links(ClusterView& view, NodeId id) {
  for (const auto& [other, link] : view.hosts.at(id).details.links) {
    if (link.error.empty() && id != view.self) view.hosts[other].is_reached = true;
    if (!link.error.empty()) view.hosts[other].broken_links[id] = link;
    if (link.shows_life) view.hosts[other].shows_life = true;
  }
}

void take_report(ClusterView& view, NodeId id, Result<HostReport>& report) {
  HostView& host = view.hosts[id];
  if (report || report.error() != Errc::peer_unreachable) {
    host.is_reached = true;
  } else {  // The link may have broken only after this member's own report.
    host.broken_links.try_emplace(view.self, LinkReport{"it sends nothing"});
  }
  if (!report) {
    if (report.error() != Errc::not_supported)
      host.state = report.error() == Errc::peer_unreachable ? State::down : State::silent;
    return;
  }
  host.state = State::up;
  host.log_bytes = report->log_bytes;
  host.events = std::move(report->events);
  host.details = std::move(report->details);
  take_links(view, id);
  for (const auto& [other, member] : report->hosts) {
    if (other == id || view.hosts[other].member.name.empty()) view.hosts[other].member = member;
  }
  for (auto& [group, replica] : report->replicas) {
    if (view.list != nullptr && view.list->is_removed(group)) {
      host.removed_groups.push_back(group);
    } else {
      view.groups[group].replicas[id] = std::move(replica);
    }
  }
}

void count_members(ClusterView& view, GroupId id, GroupView& group) {
  const auto rank = [](const ReplicaReport& each) {
    return std::tuple(each.leader != NodeId{0}, each.term, each.leader == each.id, each.applied);
  };
  const auto newest = std::ranges::max_element(
      group.replicas, {}, [&](const auto& each) { return rank(each.second); });
  if (newest != group.replicas.end()) group.newest = newest->second;
  if (group.newest.members.empty() && view.list != nullptr && view.list->groups.contains(id)) {
    for (const NodeId host : view.list->groups.at(id).hosts)
      group.newest.members.push_back({{}, host, true});
  }
  const std::uint64_t weight = id == kHostListGroup ? 0 : 1;
  for (const MemberReport& member : group.newest.members) {
    HostView& host = view.hosts[member.host];
    host.is_used = true;
    host.replicas += weight;
    if (member.id != group.newest.leader || member.id == NodeId{0}) continue;
    group.leader = member.host;
    host.leaders += weight;
  }
}

}  // namespace

const ReplicaReport* GroupView::report_of(const MemberReport& member) const {
  const auto found = replicas.find(member.host);
  return found == replicas.end() || found->second.id != member.id ? nullptr : &found->second;
}

/// A leader that has missed its own removal still lists members of the present group.
bool GroupView::is_rival(NodeId host) const {
  const ReplicaReport& own = replicas.at(host);
  const auto is_shared = [this](const MemberReport& each) {
    return std::ranges::contains(newest.members, each.host, &MemberReport::host);
  };
  return leader != NodeId{0} && own.leader == own.id && !own.members.empty() &&
         std::ranges::none_of(own.members, is_shared);
}

const LinkReport* HostView::refusal() const {
  const auto found =
      std::ranges::find_if(broken_links, [](const auto& each) { return each.second.is_refused; });
  return found == broken_links.end() ? nullptr : &found->second;
}

void ClusterView::take(const placement::Placement& layer) {
  placement = layer.status();
  list = layer.list();
  options = layer.options();
  overview = layer.overview();
}

void ClusterView::take(Reports&& reports, const ClusterView* earlier) {
  const ClusterStatus placed = placement.value_or(ClusterStatus());
  for (const ClusterStatus::Host& each : placed.hosts)
    hosts[each.member.id] = {
        each.member, State::unknown, each.zone, each.is_retired, !each.is_retired && !each.is_dead};
  for (const GroupId id : placed.groups)
    groups.try_emplace(id);
  for (auto& [id, report] : reports)
    take_report(*this, id, report);
  if (placement) groups.try_emplace(kHostListGroup);
  if (!has_hosts) groups[{}].replicas.try_emplace(self);
  for (auto& [id, group] : groups) {
    count_members(*this, id, group);
    group.goal = group.has_leaders_report() ? group.newest.applied : group.newest.commit;
    if (earlier != nullptr && earlier->groups.contains(id))
      group.goal = std::min(group.goal, earlier->groups.at(id).goal);
  }
  for (auto& [id, host] : hosts) {
    if (host.shows_life && !host.is_reached) one_way.push_back(id);
    // Before there is a list, the other hosts are founders, which no group uses yet.
    if (placement && placed.hosts.empty() && host.refusal() != nullptr) host.is_used = true;
  }
  // The link to a member that was removed lasts for a while.
  std::erase_if(hosts, [this](const auto& each) {
    return each.first != self && !each.second.is_used && each.second.state != State::up;
  });
  for (auto& [id, host] : hosts) {
    host.member.id = id;
    // The others refuse a member that was removed, which says nothing about them.
    std::erase_if(host.broken_links, [this](const auto& each) {
      return each.first != self && !hosts.at(each.first).is_used;
    });
  }
  problems = diagnose(*this);
}

void ClusterView::redact() {
  for (auto& [id, host] : hosts) {
    for (LoggedEvent& each : host.events)
      each.text.clear();
    for (Finding& each : host.details.findings) {
      if (each.code == Code::host_failed) each.text.clear();
    }
  }
  for (auto& [id, group] : groups) {
    for (auto& [host, replica] : group.replicas) {
      if (replica.code == Code::replica_failed || replica.code == Code::replica_stopped)
        replica.problem = kind_of(replica.code).text;
    }
  }
  problems = diagnose(*this);
}

bool ClusterView::has(Code code) const {
  return std::ranges::contains(problems, code, &Problem::code);
}

bool ClusterView::runs(const GroupView& group, const MemberReport& member) const {
  if (const ReplicaReport* own = group.report_of(member))
    return !own->members.empty() && !own->is_left_behind;
  const HostView& host = hosts.at(member.host);
  const bool is_out_of_sight = host.state == State::unknown && host.broken_links.empty();
  return host.state != State::up &&
         (host.is_reached || (is_out_of_sight && group.leader != NodeId{0}));
}

bool ClusterView::works(const GroupView& group, const MemberReport& member) const {
  if (!runs(group, member) || !member.is_connected || member.problem != Errc{}) return false;
  const ReplicaReport* own = group.report_of(member);
  if (own == nullptr)
    return hosts.at(member.host).state != State::silent && member.match >= group.goal;
  const bool has_fault = !own->problem.empty() && own->code != Code::relies_on_witness;
  return !has_fault && own->is_ready && own->applied >= group.goal;
}

/// A witness never leads, and refuses its vote to a member whose log is older than its own.
bool ClusterView::has_quorum(const GroupView& group) const {
  const std::vector<MemberReport>& members = group.newest.members;
  const auto could_lead = [&](const MemberReport& candidate) {
    const ReplicaReport* own = group.report_of(candidate);
    const auto votes = [&](const MemberReport& each) {
      const ReplicaReport* other = group.report_of(each);
      const bool refuses = each.is_witness && group.leader != candidate.host && own != nullptr &&
                           other != nullptr && own->last < other->last;
      return each.is_voter && runs(group, each) && !refuses;
    };
    return !candidate.is_witness && votes(candidate) &&
           2 * std::ranges::count_if(members, votes) >
               std::ranges::count(members, true, &MemberReport::is_voter);
  };
  return std::ranges::any_of(members, could_lead);
}

bool ClusterView::is_alone() const {
  return hosts.size() > 1 && std::ranges::none_of(hosts, [this](const auto& each) {
           return each.first != self && each.second.is_reached;
         });
}

std::optional<std::uint64_t> ClusterView::backup_seconds() const {
  std::optional<std::uint64_t> least = listed_backup_seconds;
  for (const auto& [id, host] : hosts) {
    if (const auto own = host.details.backup_seconds) least = std::min(*own, least.value_or(*own));
  }
  return least;
}

std::uint32_t ClusterView::wanted_voters(GroupId group) const {
  if (list == nullptr || (list->is_begun && !list->groups.contains(group))) return 0;
  return group == kHostListGroup ? std::min(options.replicas, 3U) : options.replicas;
}

std::string ClusterView::word_for(NodeId host) const {
  const std::string name = name_of(host);
  const auto is_plain = [](unsigned char each) {
    return std::isalnum(each) != 0 || each == '-' || each == '.' || each == '_';
  };
  const bool fits = std::ranges::all_of(name, is_plain) && name.front() != '-' && find_host(name);
  return fits ? name : to_string(host);
}

std::string ClusterView::name_of(NodeId host) const {
  if (host == NodeId{0}) return {};
  const auto found = hosts.find(host);
  return found == hosts.end() || found->second.member.name.empty() ? to_string(host)
                                                                   : found->second.member.name;
}

Result<Member> ClusterView::find_host(const std::string& word) const {
  std::vector<Member> found;
  std::string all;
  for (const auto& [id, host] : hosts) {
    all += (all.empty() ? "" : ", ") + name_of(id) + " (" + to_string(id) +
           (host.state == State::down ? ", unreachable)" : ")");
    if (word == name_of(id) || id_in(word) == id ||
        std::ranges::contains(host.member.peer_urls,
                              word.substr(0, word.find_last_not_of('/') + 1)))
      found.push_back(host.member);
  }
  if (found.size() == 1) return found.front();
  const auto [id, url] = config::cut(word, '=');
  if (const auto given = id_in(id); given && !url.empty())
    return Member{.id = *given, .peer_urls = {std::string(url)}};
  return Error(Errc::peer_not_found,
               config::quoted(word) +
                   (found.empty() ? " is none of " : " is ambiguous, so give the ID of one of ") +
                   all + (has_hosts && !placement ? ". Name a new host as ID=PEER-URL" : ""));
}

Result<MemberReport> ClusterView::find_member(GroupId group, const std::string& word) const {
  const auto host = find_host(word);
  for (const MemberReport& each :
       groups.contains(group) ? groups.at(group).newest.members : std::vector<MemberReport>()) {
    if (id_in(word) == each.id || (host && host->id == each.host)) return each;
  }
  return host ? Error(Errc::peer_not_found,
                      config::quoted(word) + " has no member of " + describe({group}))
              : host.error();
}

std::string word_for(GroupId group) {
  return group == kHostListGroup ? "hosts" : std::to_string(group.value);
}

std::string describe(std::vector<GroupId> groups) {
  std::string list = std::erase(groups, kHostListGroup) > 0 ? "the list of hosts" : "";
  if (groups.empty()) return list;
  return (list.empty() ? "" : list + ", ") + "group " + word_for(groups.front()) +
         (groups.size() > 1 ? " and " + std::to_string(groups.size() - 1) + " more" : "");
}

}  // namespace raftkit::control
