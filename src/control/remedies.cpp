#include "control/remedies.hpp"

#include <algorithm>
#include <utility>

#include "control/stakes.hpp"

namespace raftkit::control {

using placement::Obstacle;

Remedy Remedies::for_missing_founding(GroupId id) const {
  if (const Obstacle* founders = find(Obstacle::Kind::founders_missing))
    return {"This host has not founded the cluster: " + founders->sentence + "."};
  const auto listed = view_.list->groups.find(id);
  if (listed != view_.list->groups.end() && listed->second.stage == placement::Stage::sought)
    return command(
        "Start the hosts that have it. If the group is a new one,", "add-group", id, view_.self);
  return {
      "Start the initial members, or fix the connections to them. During a restore they need "
      "--initial-backup."};
}

Remedy Remedies::for_lost_quorum(const GroupView& group) const {
  std::string advice = view_.is_alone()
                           ? "This host reaches no other one, so it may be the one that is cut "
                             "off: check its network, and ask another host first. "
                           : "";
  advice += group.replicas.empty()
                ? "Start a host that has a replica; `raftkit-ctl groups` names those hosts."
                : "Start the missing voters, or fix the connections to them.";
  const std::string title =
      view_.has_hosts ? "Recover groups that have lost their quorum" : "Recover from a lost quorum";
  return {advice + " Only if they are gone for good, follow " +
          (permission_for("recover") ? "the runbook \"" + title + "\" in raftkit's manual"
                                     : "the program's runbook for a lost quorum") +
          ", which can lose writes."};
}

Remedy Remedies::for_too_few(GroupId id) const {
  for (const Obstacle& each : view_.overview.obstacles) {
    if (std::ranges::binary_search(each.groups, id)) return for_lack_of_target(each);
  }
  if (view_.list->is_paused) return for_pause();
  return {another_host() +
          (find(Obstacle::Kind::hosts_missing) != nullptr
               ? " No replica moves until the missing hosts have returned, or are retired."
               : " If a running host can take the replicas, the placement adds them there.")};
}

Remedy Remedies::for_missing_replica(GroupId id, NodeId host) const {
  return view_.placement ? Remedy{"The placement replaces the missing replica."}
                         : removal("The replica cannot return as the same member, so", id, host);
}

Remedy Remedies::for_replica(Code code, GroupId id, NodeId host) const {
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

Remedy Remedies::for_unreachable(NodeId id, const std::vector<GroupId>& groups) const {
  if (view_.hosts.at(id).refusal() != nullptr)
    return {"A process runs at its address, but the handshake fails. Fix the cause of that error."};
  const std::string lead = "Start it, or restart it if it hangs. If it is gone for good,";
  if (view_.placement) return can_change_list() ? for_placed_host(id, lead) : Remedy();
  for (const GroupId group : groups) {
    if (Remedy remedy = removal(lead, group, id); !remedy.advice.empty()) return remedy;
  }
  return {};
}

/// `retire` would never end while no other host can take the replicas.
Remedy Remedies::for_placed_host(NodeId id, const std::string& lead) const {
  if (view_.list->is_in_maintenance(id))
    return {"Start it when its maintenance is over. To have it replaced, retire it."};
  if (!view_.forecast)
    return {
        "Start it, or restart it if it hangs. The coordinator has not said whether another host "
        "can replace it."};
  if (const Obstacle* obstacle = lack_of_target(*view_.forecast, id))
    return {"Start it, or restart it if it hangs. No other host can replace it. " +
            for_lack_of_target(*obstacle).advice};
  if (view_.list->is_paused) return {"Start it, or resume the placement, so that it is replaced."};
  if (view_.hosts.at(id).is_retired && find(Obstacle::Kind::hosts_missing) == nullptr)
    return {"The host is retired, so the cluster is replacing its replicas."};
  if (view_.hosts.at(id).is_retired) return {"Start the other missing hosts, or retire them too."};
  const auto grace = view_.options.replace_after / std::chrono::seconds(1);
  return command((find(Obstacle::Kind::hosts_missing) != nullptr
                      ? "So many hosts are missing that the cluster replaces none by itself"
                      : "The cluster replaces a host after " +
                            describe_seconds(static_cast<std::uint64_t>(grace))) +
                     ". " + lead,
                 "retire " + view_.word_for(id),
                 {},
                 view_.self);
}

Remedy Remedies::for_lack_of_target(const Obstacle& obstacle) const {
  std::string advice = another_host();
  if (obstacle.kind == Obstacle::Kind::no_room)
    advice = "No host has room for a replica, so free some disk space, or add a host. " + advice;
  if (obstacle.kind == Obstacle::Kind::no_machine)
    advice =
        "Each spare host shares its --machine with a replica, so use another machine. " + advice;
  if (view_.list != nullptr && !view_.list->cordons.empty())
    advice += " A cordoned host takes no replica until its cordon has ended.";
  const auto from = view_.hosts.find(obstacle.host);
  if (from == view_.hosts.end() || !from->second.is_retired ||
      from->second.state != HostView::State::up || !can_change_list())
    return {advice};
  return command(advice + " To keep this host instead,",
                 "unretire " + view_.word_for(obstacle.host),
                 {},
                 view_.self);
}

Remedy Remedies::for_pause() const {
  return can_change_list() ? command("To end the pause,", "resume", {}, view_.self) : Remedy();
}

Remedy Remedies::for_cordon(NodeId host) const {
  if (!can_change_list() || !view_.hosts.contains(host)) return {};
  return command(
      "When its maintenance is over,", "uncordon " + view_.word_for(host), {}, view_.self);
}

Result<void> Remedies::permission_for(std::string_view verb) const {
  return view_.control.permit ? view_.control.permit(verb) : Result<void>();
}

/// The program's refusal of a command says what to do instead.
Remedy Remedies::command(const std::string& lead,
                         std::string words,
                         std::optional<GroupId> group,
                         NodeId host) const {
  if (const auto permitted = permission_for(words.substr(0, words.find(' '))); !permitted)
    return {lead + " " + words + " in the program's own way (" + permitted.error().message() +
            ")."};
  if (group && view_.has_hosts) words += " --group " + word_for(*group);
  const std::string place = host == view_.self ? "" : " on " + view_.name_of(host);
  return {lead + " run `raftkit-ctl " + words + "`" + place + ".", words, host};
}

Remedy Remedies::removal(const std::string& lead, GroupId id, NodeId host) const {
  if (!weigh(view_, id, Step::remove, {host})) return {};
  return command(lead, "remove " + view_.word_for(host), id, view_.self);
}

std::string Remedies::another_host() const {
  const std::vector<std::string>& urls = view_.hosts.at(view_.self).member.peer_urls;
  return "Start another host" + (urls.empty() ? "" : " with --initial-join=" + urls.front()) + ".";
}

const Obstacle* Remedies::find(Obstacle::Kind kind) const {
  const auto found = std::ranges::find(view_.overview.obstacles, kind, &Obstacle::kind);
  return found == view_.overview.obstacles.end() ? nullptr : &*found;
}

const Obstacle* lack_of_target(const placement::Overview& overview, NodeId host) {
  const auto found = std::ranges::find_if(overview.obstacles, [host](const Obstacle& each) {
    return each.host == host && !each.groups.empty();
  });
  return found == overview.obstacles.end() ? nullptr : &*found;
}

bool Remedies::can_change_list() const {
  return view_.groups.contains(kHostListGroup) && view_.has_quorum(view_.groups.at(kHostListGroup));
}

}  // namespace raftkit::control
