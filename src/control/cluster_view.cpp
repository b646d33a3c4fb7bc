#include "control/cluster_view.hpp"

#include <algorithm>

#include "raftkit/host_types.hpp"

#include "base/text/text.hpp"

namespace raftkit::control {

namespace {

using State = HostView::State;

/// Collects problems, and says each once for all groups that have it.
class Diagnosis {
 public:
  explicit Diagnosis(ClusterView& view) : view_(view) {}

  void examine(GroupId id, GroupView& group) {
    if (group.replicas.empty()) {
      note(id,
           {},
           std::string(
               "no host that answers has a replica. Start one that has, or run `raftkit-ctl ") +
               (id == kHostListGroup ? "recover" : "restore") + "` if they are gone for good");
    } else if (group.leader == NodeId{0}) {
      note(id,
           {},
           group.has_quorum()
               ? "no leader is elected yet. If that lasts, check the links between the members"
               : "most voters are missing, so there is no leader. Start them, or run `raftkit-ctl "
                 "recover` on a survivor if they are gone for good");
    }
    for (const MemberReport& member : group.newest.members) {
      const ReplicaReport* own = group.report_of(member);
      const State state = view_.hosts.at(member.host).state;
      if (state == State::down) {
        if (group.problem.empty()) group.problem = view_.name_of(member.host) + " is unreachable";
      } else if (own != nullptr && !own->problem.empty()) {
        continue;
      } else if (member.problem != Errc{}) {
        note(id,
             member.host,
             "the replica does not work: " + make_error_code(member.problem).message());
      } else if (own == nullptr && state == State::up && member.is_voter) {
        note(id, member.host, "the replica does not run. Start it, or remove the member");
      } else if (!member.is_connected && member.is_voter) {
        note(id, member.host, "the leader has no connection to it. Check the link");
      }
    }
    for (const auto& [host, replica] : group.replicas) {
      if (!replica.problem.empty()) note(id, host, replica.problem);
      if (group.is_rival(host))
        note(id,
             host,
             "the replica leads another history of the group, and both take writes. Run "
             "`raftkit-ctl erase` on the hosts of the wrong one");
    }
  }

  void examine(NodeId id, const HostView& host) {
    if (!host.is_used) return;
    const std::string name = view_.name_of(id);
    if (host.state == State::silent)
      view_.problems.push_back(name +
                               " does not answer. It hangs, or runs a release before 0.6.0.");
    if (host.state != State::down) return;
    std::string remedy = view_.has_hosts ? "drain " + name + " HOST" : "remove " + name;
    if (view_.placement) remedy = "retire " + name;
    view_.problems.push_back(name + " is unreachable. Start it, or run `raftkit-ctl " + remedy +
                             "` if it is gone for good.");
  }

  void finish() {
    for (const auto& [what, groups] : found_) {
      const auto& [host, text] = what;
      std::string where = view_.has_hosts ? describe(groups) : "the cluster";
      if (host != NodeId{0})
        where = (view_.has_hosts ? describe(groups) + " on " : "").append(view_.name_of(host));
      view_.problems.insert(host == NodeId{0} ? view_.problems.begin() : view_.problems.end(),
                            where.append(": ").append(text) + ".");
    }
  }

 private:
  void note(GroupId group, NodeId host, const std::string& text) {
    found_[{host, text}].push_back(group);
    std::string& first = view_.groups.at(group).problem;
    if (first.empty())
      first =
          (host == NodeId{0} ? "" : view_.name_of(host) + ": ") + text.substr(0, text.find(". "));
  }

  ClusterView& view_;
  std::map<std::pair<NodeId, std::string>, std::vector<GroupId>> found_;
};

void take_report(ClusterView& view, NodeId id, Result<HostReport>& report) {
  HostView& host = view.hosts[id];
  if (!report) {
    if (report.error() != Errc::not_supported)
      host.state = report.error() == Errc::peer_unreachable ? State::down : State::silent;
    return;
  }
  host.state = State::up;
  host.log_bytes = report->log_bytes;
  host.events = std::move(report->events);
  for (const auto& [other, member] : report->hosts) {
    if (other == id || view.hosts[other].member.name.empty()) view.hosts[other].member = member;
  }
  for (auto& [group, replica] : report->replicas)
    view.groups[group].replicas[id] = std::move(replica);
  if (!report->problem.empty())
    view.problems.push_back(view.name_of(id) + ": " + report->problem + ".");
}

void count_members(ClusterView& view, GroupId id, GroupView& group) {
  const auto rank = [](const ReplicaReport& each) {
    return std::tuple(each.leader != NodeId{0}, each.term, each.leader == each.id, each.applied);
  };
  const auto newest = std::ranges::max_element(
      group.replicas, {}, [&](const auto& each) { return rank(each.second); });
  if (newest != group.replicas.end()) group.newest = newest->second;
  const std::uint64_t weight = id == kHostListGroup ? 0 : 1;
  for (const MemberReport& member : group.newest.members) {
    HostView& host = view.hosts[member.host];
    host.is_used = true;
    host.replicas += weight;
    if (member.id != group.newest.leader) continue;
    group.leader = member.host;
    host.leaders += weight;
  }
}

}  // namespace

const ReplicaReport* GroupView::report_of(const MemberReport& member) const {
  const auto found = replicas.find(member.host);
  return found == replicas.end() || found->second.id != member.id ? nullptr : &found->second;
}

std::uint64_t GroupView::lag_of(const MemberReport& member) const {
  const ReplicaReport* own = report_of(member);
  return newest.commit.value -
         std::min(newest.commit, own == nullptr ? member.match : own->applied).value;
}

/// A leader that has missed its own removal still lists members of the present group.
bool GroupView::is_rival(NodeId host) const {
  const ReplicaReport& own = replicas.at(host);
  const auto is_shared = [this](const MemberReport& each) {
    return std::ranges::count(newest.members, each.host, &MemberReport::host) > 0;
  };
  return leader != NodeId{0} && own.leader == own.id && !own.members.empty() &&
         std::ranges::none_of(own.members, is_shared);
}

bool GroupView::has_quorum() const {
  const auto runs = [this](const MemberReport& member) {
    const ReplicaReport* own = report_of(member);
    return member.is_voter && own != nullptr && !own->members.empty() && !own->is_left_behind;
  };
  return 2 * std::ranges::count_if(newest.members, runs) >
         std::ranges::count(newest.members, true, &MemberReport::is_voter);
}

void ClusterView::take(Reports&& reports) {
  const ClusterStatus placed = placement.value_or(ClusterStatus());
  waiting = placed.waiting;
  moves = placed.moves;
  for (const ClusterStatus::Host& each : placed.hosts)
    hosts[each.member.id] = {
        each.member, State::unknown, each.zone, each.is_retired, !each.is_retired && !each.is_dead};
  for (const GroupId id : placed.groups)
    groups.try_emplace(id);
  for (auto& [id, report] : reports)
    take_report(*this, id, report);
  if (placement && !groups.empty()) groups.try_emplace(kHostListGroup);
  if (!has_hosts) {
    const auto& members = groups[{}].replicas[self].members;
    if (std::ranges::count(members, self, &MemberReport::host) == 0)
      problems.push_back(
          name_of(self) +
          " was removed or has not joined yet, so ask another member about the cluster.");
  }
  Diagnosis diagnosis(*this);
  for (auto& [id, group] : groups) {
    count_members(*this, id, group);
    diagnosis.examine(id, group);
  }
  // The link to a member that was removed lasts for a while.
  std::erase_if(hosts, [](const auto& each) {
    return !each.second.is_used && each.second.state != State::up;
  });
  for (auto& [id, host] : hosts) {
    host.member.id = id;
    diagnosis.examine(id, host);
  }
  diagnosis.finish();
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
    if (word == name_of(id) || word == to_string(id) ||
        std::ranges::count(host.member.peer_urls, word) > 0)
      found.push_back(host.member);
  }
  if (found.size() == 1) return found.front();
  const auto [id, url] = config::cut(word, '=');
  if (const auto given = parse_node_id(id); given && !url.empty())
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
    if (word == to_string(each.id) || (host && host->id == each.host)) return each;
  }
  return host ? Error(Errc::peer_not_found,
                      config::quoted(word) + " has no member of " + describe({group}))
              : host.error();
}

Result<void> ClusterView::check_answer(NodeId host) const {
  const State state = hosts.at(host).state;
  if (state == State::up || state == State::down) return {};
  return Error(Errc::invalid_argument,
               name_of(host) +
                   " is still connected, but does not report: stop it, or try again when the "
                   "connection has ended");
}

Result<void> ClusterView::check_survivor(GroupId group) const {
  const auto refusal = [](const std::string& why) { return Error(Errc::invalid_argument, why); };
  const GroupView& lost = groups.at(group);
  // Any host can found the list again, but none may still have a replica of it.
  if (group == kHostListGroup && lost.replicas.empty()) {
    for (const auto& [id, host] : hosts) {
      if (auto known = check_answer(id); !known) return known;
    }
    return {};
  }
  if (lost.leader != NodeId{0} || lost.has_quorum())
    return refusal("the group has a leader or a quorum, and needs no recovery");
  const auto own = lost.replicas.find(self);
  if (own == lost.replicas.end() || !own->second.is_sound)
    return refusal("there is no sound copy of the data here: run this on another survivor");
  if (std::ranges::count(own->second.members, self, &MemberReport::host) == 0)
    return refusal("this member was removed");
  for (const MemberReport& member : lost.newest.members) {
    if (auto known = check_answer(member.host); !known) return known;
  }
  for (const auto& [host, other] : lost.replicas) {
    if (other.is_sound && other.last > own->second.last)
      return refusal(name_of(host) + " has a newer log: run this there");
  }
  return {};
}

std::string word_for(GroupId group) {
  return group == kHostListGroup ? "hosts" : std::to_string(group.value);
}

std::string describe(const std::vector<GroupId>& groups) {
  return (groups.front() == kHostListGroup ? "the list of hosts"
                                           : "group " + word_for(groups.front())) +
         (groups.size() > 1 ? " and " + std::to_string(groups.size() - 1) + " more" : "");
}

}  // namespace raftkit::control
