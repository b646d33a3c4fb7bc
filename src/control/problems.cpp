#include "control/problems.hpp"

#include <algorithm>
#include <tuple>

#include "control/stakes.hpp"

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
    if (view_.placement) examine_moves(view_.placement->moves);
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

  [[nodiscard]] Remedy command(const std::string& lead,
                               std::string words,
                               std::optional<GroupId> group,
                               NodeId host) const {
    if (group && view_.has_hosts) words += " --group " + word_for(*group);
    const std::string place = host == view_.self ? "" : " on " + view_.name_of(host);
    return {lead + " run `raftkit-ctl " + words + "`" + place + ".", words, host};
  }

  void examine_group(GroupId id, const GroupView& group) {
    const Seconds seconds =
        group.replicas.empty() ? outage_of(group) : group.newest.unchanged_seconds;
    if (group.newest.members.empty() && group.replicas.empty() && view_.list != nullptr &&
        !(view_.list->is_begun && id == kHostListGroup)) {
      const Remedy remedy{"Start the founders, or fix the connections to them."};
      return note({Code::no_replica, {}, {id}, "no host that answers has created it yet", remedy});
    }
    if (group.replicas.empty())
      return note({Code::no_replica, {}, {id}, {}, remedy_for_loss(id, group), seconds});
    if (!view_.has_quorum(group))
      return note({Code::no_quorum, {}, {id}, {}, remedy_for_loss(id, group), seconds});
    if (group.leader == NodeId{0}) return note({Code::no_leader, {}, {id}, {}, {}, seconds});
    const auto voters = static_cast<std::uint32_t>(
        std::ranges::count(group.newest.members, true, &MemberReport::is_voter));
    if (const std::uint32_t wanted = view_.wanted_voters(id); voters < wanted) {
      const std::string text = "only " + std::to_string(voters) + " of the " +
                               std::to_string(wanted) + " wanted replicas exist";
      note({Code::too_few_replicas, {}, {id}, text, remedy_for_too_few(wanted), seconds});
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

  [[nodiscard]] Remedy remedy_for_loss(GroupId id, const GroupView& group) const {
    const std::string lead =
        "Start the missing voters. If they are gone for good, and not only cut off,";
    if (check_survivor(view_, id, view_.self)) return command(lead, "recover", {}, view_.self);
    for (const auto& [host, replica] : group.replicas) {
      if (check_survivor(view_, id, host)) return command(lead, "recover", {}, host);
    }
    if (!group.replicas.empty() || id == kHostListGroup) return {};
    return {
        "Start a host that has a replica; `raftkit-ctl groups` names those hosts. If they are gone "
        "for good, run `raftkit-ctl restore BACKUP-FILE " +
        std::to_string(view_.list == nullptr ? 1 : view_.list->version.index.value) + " " +
        view_.word_for(view_.self) + " --group " + word_for(id) + "` with the group's backup."};
  }

  [[nodiscard]] Remedy remedy_for_too_few(std::uint32_t wanted) const {
    const auto is_usable = [](const auto& each) {
      return each.second.state == State::up && !each.second.is_retired;
    };
    const std::vector<std::string>& urls = view_.hosts.at(view_.self).member.peer_urls;
    if (std::ranges::count_if(view_.hosts, is_usable) < wanted && !urls.empty())
      return {"Start another host with --initial-join=" + urls.front() + "."};
    if (!view_.list->is_paused || !can_change_list()) return {};
    return command("The placement is paused, so", "resume", {}, view_.self);
  }

  [[nodiscard]] bool can_change_list() const {
    return view_.groups.contains(kHostListGroup) &&
           view_.has_quorum(view_.groups.at(kHostListGroup));
  }

  /// Finds what a member cannot tell itself.
  void examine_member(GroupId id, const GroupView& group, const MemberReport& member) {
    const ReplicaReport* own = group.report_of(member);
    const HostView& host = view_.hosts.at(member.host);
    if (host.state == State::down || host.state == State::silent ||
        (own != nullptr && !own->problem.empty()) || group.leader == NodeId{0})
      return;
    if (own == nullptr && host.state == State::up && member.is_voter) {
      const Remedy remedy =
          view_.placement
              ? Remedy{"The placement replaces the missing replica."}
              : removal("The replica cannot return as the same member, so", id, member.host);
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

  [[nodiscard]] Remedy removal(const std::string& lead, GroupId id, NodeId host) const {
    if (!weigh(view_, id, Step::remove, {host})) return {};
    return command(lead, "remove " + view_.word_for(host), id, view_.self);
  }

  void examine_replica(GroupId id, const GroupView& group, NodeId host) {
    const ReplicaReport& own = group.replicas.at(host);
    Problem problem{own.code, host, {id}, own.problem, {}, own.unchanged_seconds};
    const bool is_member = std::ranges::count(group.newest.members, own.id, &MemberReport::id) > 0;
    if (group.is_rival(host)) {
      problem = {Code::two_histories, host, {id}, {}, {}, own.unchanged_seconds};
    } else if (!view_.has_hosts && !is_member) {
      problem = {Code::not_a_member, host, {id}, {}, {}, own.unchanged_seconds};
    } else if (!is_member && group.leader != NodeId{0} && !own.is_left_behind) {
      problem = {Code::replica_outside, host, {id}, {}, {}, own.unchanged_seconds};
    }
    if (problem.code == Code::none) return;
    problem.remedy = remedy_for_replica(problem.code, id, host);
    note(std::move(problem));
  }

  [[nodiscard]] Remedy remedy_for_replica(Code code, GroupId id, NodeId host) const {
    const NodeId leader = view_.groups.at(id).leader;
    const bool is_owned = view_.hosts.at(host).details.owns_replicas;
    if (code == Code::replica_failed && is_owned)
      return command("Remove the cause, and", "restart", id, host);
    if (code == Code::replica_stopped && is_owned)
      return command("To start the replica,", "restart", id, host);
    if (code == Code::replica_suspended && leader != NodeId{0})
      return command(
          "Copy the replica's files if you want to analyse them. Then", "repair", id, host);
    if (code == Code::replicas_differ && leader != NodeId{0} && leader != host) {
      const std::string lead = "If the state on " + view_.name_of(leader) + " is the right one,";
      return command(lead, "repair " + view_.word_for(leader), id, host);
    }
    if (code != Code::replica_outside || view_.placement) return {};
    return is_owned && weigh(view_, id, Step::erase, {host})
               ? command("If that lasts,", "erase", id, host)
               : Remedy{"The program must erase the replica."};
  }

  void examine_moves(const std::vector<ClusterStatus::Move>& moves) {
    for (const ClusterStatus::Move& move : moves) {
      if (!move.is_stuck) continue;
      std::string text = "the move to this host makes no progress";
      if (move.last_error) text += ", and its last error is: " + move.last_error.message();
      note({Code::move_stuck, move.to, {move.group}, text});
    }
  }

  void examine_host(NodeId id, const HostView& host) {
    for (const Finding& each : host.details.findings)
      note({each.code, id, {}, each.text, {each.advice}, each.seconds});
    if (!host.is_used) return;
    if (host.state == State::silent) note({Code::host_silent, id});
    const std::string name = view_.name_of(id);
    Problem lost{Code::host_unreachable, id, {}, name + " is unreachable"};
    std::size_t named = 0;
    for (const auto& [from, link] : host.broken_links) {
      if (host.is_reached) {
        const std::string text = view_.name_of(from) + " cannot reach " + name + " (" + link.error +
                                 "), although both are running";
        note({Code::link_down, id, {}, text, {}, link.seconds});
      }
      if (from == view_.self || &link == host.refusal() || host.broken_links.size() == 1)
        lost.text +=
            (named++ == 0 ? " from " : ", ") + view_.name_of(from) + " (" + link.error + ")";
      lost.seconds = std::min(link.seconds, lost.seconds.value_or(link.seconds));
    }
    if (host.is_reached || (host.state != State::down && host.broken_links.empty())) return;
    if (const std::size_t more = host.broken_links.size() - named; more > 0)
      lost.text += (named == 0 ? " from " : " and ") + std::to_string(more) +
                   (named == 0 ? " peers" : " more");
    for (const auto& [group, seen] : view_.groups) {
      if (std::ranges::count(seen.newest.members, id, &MemberReport::host) > 0)
        lost.groups.push_back(group);
    }
    lost.remedy = remedy_for_host(id, lost.groups);
    note(std::move(lost));
  }

  [[nodiscard]] Remedy remedy_for_host(NodeId id, const std::vector<GroupId>& groups) const {
    const HostView& host = view_.hosts.at(id);
    if (host.is_retired)
      return {"The host is retired, so its replicas move when other hosts can take them."};
    if (host.refusal() != nullptr)
      return {
          "A process runs at its address, but the handshake fails. Fix the cause of that error."};
    const std::string lead = "Start it, or restart it if it hangs. If it is gone for good,";
    if (view_.placement && can_change_list()) {
      const auto grace = view_.options.replace_after / std::chrono::seconds(1);
      return command("The cluster replaces a host after " +
                         describe_seconds(static_cast<std::uint64_t>(grace)) + ". " + lead,
                     "retire " + view_.word_for(id),
                     {},
                     view_.self);
    }
    for (const GroupId group : view_.placement ? std::vector<GroupId>() : groups) {
      if (Remedy remedy = removal(lead, group, id); !remedy.command.empty()) return remedy;
    }
    return {};
  }

  const ClusterView& view_;
  std::map<std::tuple<Code, NodeId, std::string, NodeId>, Problem> found_;
};

}  // namespace

std::vector<Problem> diagnose(const ClusterView& view) {
  return Diagnosis(view).run();
}

}  // namespace raftkit::control
