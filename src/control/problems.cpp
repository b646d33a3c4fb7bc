#include "control/problems.hpp"

#include <algorithm>
#include <tuple>

#include "control/remedies.hpp"

namespace raftkit::control {

namespace {

using State = HostView::State;
using Seconds = std::optional<std::uint64_t>;

/// Collects the problems, and says each once for all groups that have it.
class Diagnosis {
 public:
  explicit Diagnosis(const ClusterView& view) : view_(view) {}

  std::vector<Problem> run() {
    for (const auto& [id, group] : view_.groups) {
      examine_group(id, group);
      for (const MemberReport& member : group.newest.members)
        examine_member(id, group, member);
      for (const auto& [host, replica] : group.replicas)
        examine_replica(id, group, host);
    }
    for (const auto& [id, host] : view_.hosts)
      examine_host(id, host);
    if (view_.placement) examine_placement(*view_.placement);
    examine_backups();
    if (view_.list != nullptr && view_.list->is_begun && !view_.list->hosts.contains(view_.self))
      note({Code::not_a_member, view_.self});
    std::vector<Problem> all;
    for (auto& [key, problem] : found_)
      all.push_back(finish(std::move(problem)));
    std::ranges::stable_sort(all, {}, &Problem::severity);
    return all;
  }

 private:
  /// The remedy of the first group stands for all, and the next status names the next group.
  void note(Problem problem) {
    if (problem.text.empty()) problem.text = kind_of(problem.code).text;
    const auto [place, is_new] = found_.try_emplace(
        std::tuple(problem.code, problem.host, problem.text, problem.remedy.run_on), problem);
    if (is_new || problem.groups.empty()) return;
    place->second.groups.push_back(problem.groups.front());
    place->second.seconds = std::max(place->second.seconds, problem.seconds);
  }

  [[nodiscard]] Problem finish(Problem problem) const {
    std::string where = view_.has_hosts && !problem.groups.empty() ? describe(problem.groups) : "";
    if (problem.host != NodeId{0})
      where += (where.empty() ? "" : " on ") + view_.name_of(problem.host);
    if (problem.code != Code::host_unreachable && problem.code != Code::link_down)
      problem.text = (where.empty() ? "the cluster" : where) + ": " + problem.text;
    problem.text += ".";
    if (problem.remedy.advice.empty()) problem.remedy.advice = kind_of(problem.code).advice;
    return problem;
  }

  void examine_group(GroupId id, const GroupView& group) {
    const Seconds seconds =
        group.replicas.empty() ? outage_of(group) : group.newest.unchanged_seconds;
    if (group.newest.members.empty() && group.replicas.empty() && view_.list != nullptr &&
        !(view_.list->is_begun && id == kHostListGroup)) {
      const Remedy remedy = remedies_.for_missing_founding(id);
      return note({Code::no_replica, {}, {id}, "no host that answers has created it yet", remedy});
    }
    if (group.replicas.empty())
      return note({Code::no_replica, {}, {id}, {}, remedies_.for_lost_quorum(group), seconds});
    if (!view_.has_quorum(group))
      return note({Code::no_quorum, {}, {id}, {}, remedies_.for_lost_quorum(group), seconds});
    if (group.leader == NodeId{0}) return note({Code::no_leader, {}, {id}, {}, {}, seconds});
    const auto voters = static_cast<std::uint32_t>(
        std::ranges::count(group.newest.members, true, &MemberReport::is_voter));
    if (const std::uint32_t wanted = view_.wanted_voters(id); voters < wanted) {
      const std::string text = "only " + std::to_string(voters) + " of the " +
                               std::to_string(wanted) + " wanted replicas exist";
      note({Code::too_few_replicas, {}, {id}, text, remedies_.for_too_few(id), seconds});
    }
  }

  [[nodiscard]] Seconds outage_of(const GroupView& group) const {
    Seconds shortest;
    for (const MemberReport& member : group.newest.members) {
      for (const auto& [from, link] : view_.hosts.at(member.host).broken_links)
        shortest = std::min(link.seconds, shortest.value_or(link.seconds));
    }
    return shortest;
  }

  /// Finds what a member cannot tell itself.
  void examine_member(GroupId id, const GroupView& group, const MemberReport& member) {
    const ReplicaReport* own = group.report_of(member);
    const HostView& host = view_.hosts.at(member.host);
    if (host.state == State::down || host.state == State::silent ||
        (own != nullptr && !own->problem.empty()) || group.leader == NodeId{0})
      return;
    if (own == nullptr && host.state == State::up && member.is_voter) {
      const Remedy remedy = remedies_.for_missing_replica(id, member.host);
      note({Code::replica_missing, member.host, {id}, {}, remedy});
    } else if (member.problem != Errc{}) {
      const std::string why = make_error_code(member.problem).message();
      note({Code::other, member.host, {id}, "the leader reports a fault of this member: " + why});
    } else if (member.is_voter && !view_.works(group, member) && view_.runs(group, member) &&
               view_.has_quorum(group) && (own != nullptr || group.has_leaders_report())) {
      const Seconds seconds = own == nullptr ? Seconds() : own->behind_seconds;
      note({Code::replica_lags, member.host, {id}, {}, {}, seconds});
    }
  }

  void examine_replica(GroupId id, const GroupView& group, NodeId host) {
    const ReplicaReport& own = group.replicas.at(host);
    Problem problem{own.code, host, {id}, own.problem, {}, own.unchanged_seconds};
    const bool is_member = std::ranges::contains(group.newest.members, own.id, &MemberReport::id);
    if (group.is_rival(host)) {
      problem = {Code::two_histories, host, {id}, {}, {}, own.unchanged_seconds};
    } else if (!view_.has_hosts && !is_member) {
      problem = {Code::not_a_member, host, {id}, {}, {}, own.unchanged_seconds};
    } else if (!is_member && group.leader != NodeId{0} && !own.is_left_behind) {
      problem = {Code::replica_outside, host, {id}, {}, {}, own.unchanged_seconds};
    }
    if (problem.code == Code::none) return;
    problem.remedy = remedies_.for_replica(problem.code, id, host);
    note(std::move(problem));
  }

  void examine_placement(const ClusterStatus& placed) {
    if (placed.is_paused) note({Code::paused, {}, {}, {}, remedies_.for_pause()});
    if (view_.list != nullptr) examine_list(*view_.list);
    for (const placement::Obstacle& each : view_.overview.obstacles)
      examine_obstacle(each);
    for (const ClusterStatus::Move& move : placed.moves) {
      if (!move.is_stuck) continue;
      std::string text = "the move to this host makes no progress";
      if (move.last_error) text += ", and its last error is: " + move.last_error.message();
      note({Code::move_stuck, move.to, {move.group}, text});
    }
  }

  /// A host that has just restarted has groups, but no list yet.
  void examine_list(const placement::HostList& list) {
    const auto own = view_.groups.find(kHostListGroup);
    const bool is_founded = own != view_.groups.end() && !own->second.replicas.empty();
    if (!list.is_begun && is_founded && (!list.hosts.empty() || view_.groups.size() == 1))
      note({Code::not_begun});
    for (const NodeId host : list.cordoned())
      note({Code::cordoned, host, {}, {}, remedies_.for_cordon(host)});
  }

  /// If the host is not up, or the group has too few replicas, that is the problem already.
  void examine_obstacle(const placement::Obstacle& obstacle) {
    const auto host = view_.hosts.find(obstacle.host);
    if (host == view_.hosts.end() || host->second.state != State::up) return;
    using enum placement::Obstacle::Kind;
    const auto is_stuck = [&](const ClusterStatus::Move& each) {
      return each.is_stuck && each.to == obstacle.host;
    };
    if (obstacle.kind == host_does_not_report) {
      const Remedy remedy{"If that lasts, check that its program sets PlacementOptions."};
      note({Code::host_silent, obstacle.host, {}, "it does not report to the coordinator", remedy});
    }
    if (obstacle.kind == host_avoided && std::ranges::none_of(view_.placement->moves, is_stuck))
      note({Code::move_failed, obstacle.host});
    if (obstacle.kind == other_groups) note({Code::groups_not_placed, obstacle.host});
    if (obstacle.kind == files_set_aside) note({Code::files_set_aside, obstacle.host});
    if (obstacle.kind == no_host || obstacle.kind == no_room || obstacle.kind == no_machine) {
      const Remedy remedy = remedies_.for_lack_of_target(obstacle);
      note({Code::no_spare_host, obstacle.host, obstacle.groups, {}, remedy});
    }
  }

  /// Unless the list has the time, a host that does not report may have taken a newer backup.
  void examine_backups() {
    const Seconds age = view_.backup_seconds();
    const auto limit =
        static_cast<std::uint64_t>(view_.control.max_backup_age / std::chrono::seconds(1));
    const auto is_up = [](const auto& each) { return each.second.state == State::up; };
    const bool is_sure = view_.listed_backup_seconds || std::ranges::all_of(view_.hosts, is_up);
    if (!age || limit == 0 || *age <= limit || !is_sure) return;
    const std::string text = "the last backup was taken " + describe_seconds(*age) + " ago";
    note({Code::backup_old, {}, {}, text, {}, *age - limit});
  }

  void examine_host(NodeId id, const HostView& host) {
    for (const Finding& each : host.details.findings)
      note({each.code, id, {}, each.text, {each.advice}, each.seconds});
    if (!host.removed_groups.empty()) {
      const Remedy remedy{"If that lasts, remove the cause that the host's log names."};
      note({Code::replica_outside,
            id,
            host.removed_groups,
            "the group is removed, but its replica is not erased yet",
            remedy});
    }
    if (host.is_used) examine_links(id, host);
  }

  void examine_links(NodeId id, const HostView& host) {
    if (host.state == State::silent) note({Code::host_silent, id});
    const std::string name = view_.name_of(id);
    Problem lost{Code::host_unreachable, id, {}, name + " is unreachable"};
    std::size_t named = 0;
    const bool runs = host.is_reached || (host.shows_life && host.refusal() == nullptr);
    for (const auto& [from, link] : host.broken_links) {
      if (runs) {
        const std::string text = view_.name_of(from) + " cannot reach " + name + " (" + link.error +
                                 "), although both are running";
        note({Code::link_down, id, {}, text, {}, link.seconds});
      }
      if (from == view_.self || &link == host.refusal() || host.broken_links.size() == 1)
        lost.text +=
            (named++ == 0 ? " from " : ", ") + view_.name_of(from) + " (" + link.error + ")";
      lost.seconds = std::min(link.seconds, lost.seconds.value_or(link.seconds));
    }
    if (runs || (host.state != State::down && host.broken_links.empty())) return;
    if (const std::size_t more = host.broken_links.size() - named; more > 0)
      lost.text += (named == 0 ? " from " : " and ") + std::to_string(more) +
                   (named == 0 ? " peers" : " more");
    for (const auto& [group, seen] : view_.groups) {
      if (std::ranges::contains(seen.newest.members, id, &MemberReport::host))
        lost.groups.push_back(group);
    }
    lost.remedy = remedies_.for_unreachable(id, lost.groups);
    note(std::move(lost));
  }

  const ClusterView& view_;
  const Remedies remedies_{view_};
  std::map<std::tuple<Code, NodeId, std::string, NodeId>, Problem> found_;
};

}  // namespace

std::vector<Problem> diagnose(const ClusterView& view) {
  return Diagnosis(view).run();
}

}  // namespace raftkit::control
