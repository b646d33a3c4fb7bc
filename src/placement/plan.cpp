#include "placement/plan.hpp"

#include <algorithm>

#include "raftkit/config_member.hpp"
#include "raftkit/host_types.hpp"

#include "placement/planner.hpp"

namespace raftkit::placement {

namespace {

using enum Obstacle::Kind;

std::string sentence_about(const std::set<GroupId>& groups, const std::string& reason) {
  std::string text = name_of_group(*groups.begin());
  if (groups.size() > 1) text += " and " + std::to_string(groups.size() - 1) + " more";
  return text + ": " + reason;
}

void take_leaders_view(ListedGroup& group, const LedGroup& led, const Survey& survey) {
  group.hosts.clear();
  for (const SeenMember& member : led.members) {
    if (member.is_voter) group.hosts.push_back(member.host);
  }
  // A founder that has lost its directory must not delay the clearing of the founders, because
  // is_among_founders() keeps its host from being listed again until then.
  const auto needs_no_order = [&survey](const SeenMember& each) {
    return each.has_run ||
           (survey.hosts.contains(each.host) && survey.hosts.at(each.host).replaced_at);
  };
  if (std::ranges::all_of(led.members, needs_no_order)) group.founders.clear();
  // Hosts that return after a recovery can elect a leader of the old history. If that leader
  // lowered the listed era, the hosts would serve the old replicas again.
  if (led.history && !group.history.value_or(History()).supersedes(*led.history))
    group.history = led.history->era > 0 ? led.history : std::nullopt;
}

}  // namespace

Plan make_plan(const HostList& list, const Survey& survey, const Rules& rules) {
  return Planner(list, survey, rules).run();
}

Plan Planner::run() && {
  if (list_.origin == 0) review_origin();
  review_hosts();
  review_service();
  review_level();
  list_.is_begun ? review_range() : begin();
  if (rules_.replicas > list_.most_replicas) plan_.change.most_replicas = rules_.replicas;
  for (const auto& [id, seen] : survey_.groups)
    review_group(id, seen);
  for (const auto& [id, group] : list_.groups) {
    if (list_.is_begun && group.stage == Stage::wanted && !plan_.change.placed.contains(id))
      choose_founders(id, group);
  }
  if (!cordoned_.empty()) review_cordons();
  if (list_.is_begun && may_move()) {
    // Without a quorum for the list, nothing else could be mended.
    std::stable_partition(groups_.begin(), groups_.end(), [](const Group& each) {
      return each.id == kHostListGroup;
    });
    // All steps share max_moves. Each step sees all groups before the next step begins, so that a
    // less urgent move cannot take the turn of a group that lacks a replica.
    for (const auto step : {&Planner::continue_move,
                            &Planner::heal,
                            &Planner::regain_quorum,
                            &Planner::vacate,
                            &Planner::shed}) {
      for (Group& group : groups_)
        (this->*step)(group);
    }
    if (!rules_.is_forecast) improve();
  }
  if (lacks_room_) name_files_set_aside();
  describe_waits();
  return std::move(plan_);
}

void Planner::improve() {
  for (const NodeId host : active_)
    relieve(host);
  const std::size_t zones = spread_.count_zones(targets_);
  const std::size_t kernels = spread_.count_kernels(targets_);
  for (Group& group : groups_)
    separate(group, zones, kernels);
  for (Hosts takers = targets_; is_calm_ && may_begin_move() && even_out_one(takers);) {
  }
  if (rules_.balances_leaders) even_out_leaders();
}

// --- the hosts

/// A list of 0.6.0 has no origin, and a replica of 0.6.0 drops it. After a rollback the hosts still
/// have theirs, but do not report it. A second origin would make them refuse each other.
void Planner::review_origin() {
  plan_.needs_origin = true;
  for (const auto& [id, listed] : list_.hosts) {
    const std::optional<HostReport>& report = survey_.hosts.at(id).report;
    if (report && report->origin != 0) plan_.change.origin = report->origin;
    const bool has_none = report ? report->origin == 0 && report->replicas != 0 : listed.is_dead;
    plan_.needs_origin = plan_.needs_origin && has_none;
  }
}

/// A list of an earlier release has no mark, and all hosts may get a new name or token.
void Planner::review_service() {
  ServiceMark mark = list_.service;
  std::set<std::string> programs;
  std::set<std::uint64_t> tokens;
  for (const NodeId host : active_) {
    const std::optional<HostReport>& report = survey_.hosts.at(host).report;
    const ServiceMark own = report ? report->service : ServiceMark();
    if (mark.token == 0) mark.token = own.token;
    if (mark.backup == 0) mark.backup = own.backup;
    programs.insert(own.program);
    tokens.insert(report ? report->given_token : 0);
  }
  if (tokens.size() == 1 && *tokens.begin() != 0) mark.token = *tokens.begin();
  if (programs.size() == 1 && !programs.begin()->empty()) mark.program = *programs.begin();
  if (mark != list_.service) plan_.change.service = mark;
}

/// A host that is silent, or runs 0.8.0, may be unable to follow. Groups that have risen before the
/// cluster had a level cannot go back.
void Planner::review_level() {
  std::optional<std::uint32_t> allowed;
  for (const NodeId host : active_) {
    const std::optional<HostReport>& report = survey_.hosts.at(host).report;
    const auto own = report && report->self.knows_level ? report->max_level : 0;
    if (own) allowed = std::min(*own, allowed.value_or(*own));
  }
  std::optional<std::uint32_t> reached;
  for (const auto& [id, seen] : survey_.groups) {
    if (id != kHostListGroup && seen.leader != NodeId{0})
      reached = std::max(seen.led.level, reached.value_or(0));
  }
  if (!reached || !allowed) return;
  const std::uint32_t level =
      std::max(*reached, std::min(*allowed, list_.held_level().value_or(*allowed)));
  if (level > list_.level) plan_.change.level = level;
}

void Planner::review_hosts() {
  for (const auto& [id, group] : list_.groups)
    used_.insert(group.hosts.begin(), group.hosts.end());
  for (const auto& [id, group] : survey_.groups) {
    for (const SeenMember& member : group.led.members)
      used_.insert(member.host);
  }
  for (const auto& [id, listed] : list_.hosts)
    review_host(id, listed);
}

void Planner::review_host(NodeId id, const ListedHost& listed) {
  const Survey::Host& seen = survey_.hosts.at(id);
  const bool is_active = !listed.is_retired && !listed.is_dead;
  const bool is_steady = survey_.now >= seen.missed_at + rules_.steady_ticks;
  if (is_active) active_.push_back(id);
  is_calm_ = is_calm_ && (!is_active || (is_steady && !list_.is_cordoned(id)));
  seen.report ? review_report(id, listed, *seen.report) : review_absence(id, listed);
}

/// A host that has another directory leaves the list, and is then listed with the new one. Its old
/// members are replaced like any that a host has lost.
void Planner::review_absence(NodeId id, const ListedHost& listed) {
  const Survey::Host& seen = survey_.hosts.at(id);
  const std::uint64_t silence = survey_.now - seen.heard_at;
  // A host that joins again after the loss of its directory has a new ID. Without this rule, its
  // groups would lack a replica for the whole grace period.
  const bool is_succeeded = silence >= rules_.steady_ticks && has_namesake(listed);
  const bool is_relisted = seen.replaced_at &&
                           survey_.now >= *seen.replaced_at + rules_.steady_ticks &&
                           !is_among_founders(id);
  const bool is_overdue =
      std::min(silence, survey_.now - seen.excused_at.value_or(0)) >= rules_.grace_ticks;
  if ((is_overdue || is_succeeded) && !listed.is_dead) plan_.change.dead[id] = true;
  if (is_relisted && listed.is_retired) plan_.change.retired[id] = false;
  if ((listed.is_dead && !used_.contains(id)) || is_relisted) plan_.change.forgotten.push_back(id);
  const bool is_excused = list_.is_in_maintenance(id);
  if (used_.contains(id) && !listed.is_retired && !is_succeeded && !is_excused)
    missing_.push_back(id);
  if (listed.is_retired || listed.is_dead) return;
  are_hosts_known_ = are_hosts_known_ && silence >= rules_.steady_ticks;
  if (seen.replaced_at) return say(id, " has another data directory, and gets new replicas");
  if (is_excused) return say(id, " is cordoned, and keeps its replicas while it is down", known);
  if (silence > 0)
    return say(id, " is unreachable, and is replaced when replace_after has passed", known);
  say(id, " does not report; if it runs, check that it has PlacementOptions", host_does_not_report);
}

/// Hosts that work side by side may share a name, so that counts only for a host without replicas.
bool Planner::has_namesake(const ListedHost& absent) const {
  const Member& old = absent.member;
  const bool has_own_name = !old.name.empty() && old.name != config::kDefaultName;
  return std::ranges::any_of(list_.hosts, [&](const auto& each) {
    const Member& other = each.second.member;
    const bool has_address = !old.peer_urls.empty() && other.peer_urls == old.peer_urls;
    const bool has_name =
        has_own_name && other.name == old.name && (absent.is_dead || !used_.contains(each.first));
    return survey_.hosts.at(each.first).report && (has_address || has_name);
  });
}

/// Founders 1 and 2 commit entries, and founder 2 loses its directory before founder 3 has run. If
/// founder 2 were told to found the group again, it could elect an empty log with founder 3.
bool Planner::is_among_founders(NodeId host) const {
  return std::ranges::any_of(list_.groups, [host](const auto& each) {
    return std::ranges::contains(each.second.founders, host, &Member::id);
  });
}

void Planner::review_report(NodeId id, const ListedHost& listed, const HostReport& report) {
  const ListedHost& given = report.self;
  plan_.overview.leaders[id] = 0;
  // A host with groups that the cluster does not place must not count as empty. An operator would
  // otherwise stop a retired host that those groups still need.
  if (!std::ranges::all_of(report.stored,
                           [this](GroupId each) { return survey_.groups.contains(each); })) {
    plan_.overview.with_other_groups.push_back(id);
    if (listed.is_retired)
      say(id,
          " has groups that the cluster does not place; add them, or move them yourself",
          other_groups);
  }
  if (listed.is_dead) plan_.change.dead[id] = false;
  if (given.member != listed.member || given.zone != listed.zone ||
      given.machine != listed.machine || given.is_founder != listed.is_founder ||
      given.kernel != listed.kernel || given.knows_level != listed.knows_level) {
    are_hosts_known_ = false;
    return plan_.change.described.push_back(given);
  }
  if (listed.is_retired || listed.is_dead) return;
  if (list_.is_cordoned(id)) return say(id, " is cordoned, and gets no replicas", known);
  if (!report.can_take) return say(id, " is full or failing, and gets no replicas", known);
  if (std::ranges::any_of(survey_.hosts.at(id).failed_at,
                          [this](const auto& each) { return is_recent(each.second); })) {
    avoided_.push_back(id);
    return say(
        id, " is avoided for now, because a move to it has failed; see its log", host_avoided);
  }
  targets_.push_back(id);
}

/// Many hosts rarely die at once. More likely, this coordinator or a zone is cut off, and copying
/// all their replicas would only load the remaining hosts.
bool Planner::may_move() {
  auto& waiting = plan_.overview.waiting;
  const auto all = static_cast<std::size_t>(
      std::ranges::count_if(list_.hosts, [](const auto& each) { return !each.second.is_retired; }));
  const bool are_many = missing_.size() > std::max<std::size_t>(1, all / 4);
  if (are_many) {
    plan_.overview.add(
        {hosts_missing,
         std::to_string(missing_.size()) + " of " + std::to_string(all) +
             " hosts are missing, so no replica moves; retire those that are gone for good"});
  }
  if (list_.is_paused) plan_.overview.add({known, "an operator has paused the placement"});
  if (!is_calm_ && waiting.empty())
    waiting.emplace_back(
        "the replicas are evened out when all hosts have been reporting for a while");
  return !are_many && !list_.is_paused;
}

// --- the groups

/// If a cluster had groups before it had a list, their replicas may lie on hosts that are not
/// listed yet. Such groups are only sought, because creating one again would give two groups with
/// one ID.
void Planner::begin() {
  plan_.overview.waiting.emplace_back("the first groups wait for the founding hosts");
  const bool has_history = std::ranges::any_of(survey_.hosts, [](const auto& each) {
    return each.second.report && each.second.report->has_history;
  });
  if (!are_hosts_known_ && !has_history) return;
  plan_.change.begun = true;
  plan_.change.range = rules_.range;
  plan_.change.added = rules_.first_groups;
  for (auto& [id, group] : plan_.change.added) {
    if (group.stage != Stage::removed) group.stage = has_history ? Stage::sought : Stage::wanted;
  }
}

/// A cluster of 0.7.0, or one that began without groups, has no range yet.
void Planner::review_range() {
  const auto agrees = [this](NodeId host) {
    const auto& report = survey_.hosts.at(host).report;
    return report && report->range && (report->range == rules_.range || report->range->count == 0);
  };
  if (!list_.fixed_range() && list_.range != rules_.range && std::ranges::all_of(active_, agrees) &&
      list_.objection_to(rules_.range).empty())
    plan_.change.range = rules_.range;
}

void Planner::review_group(GroupId id, const Survey::Group& seen) {
  if (list_.is_removed(id)) {
    if (!seen.stored_on.empty()) wait(id, "it is removed, and a replica has yet to be erased");
    return;
  }
  const ListedGroup listed = list_.groups.contains(id) ? list_.groups.at(id) : ListedGroup();
  ListedGroup next = listed;
  if (listed.stage != Stage::placed && !seen.stored_on.empty())
    next = {Stage::placed, false, {seen.stored_on.begin(), seen.stored_on.end()}};
  if (seen.leader != NodeId{0}) {
    take_leaders_view(next, seen.led, survey_);
    track(id, seen, next.hosts);
  } else if (next.stage == Stage::sought) {
    wait(id, "no listed host has a replica; run `raftkit-ctl add-group` if the group is a new one");
  } else if (next.stage == Stage::placed) {
    wait(id, "no leader has reported");
    // A move continues through an election, although no leader reports it, so it still counts
    // against max_moves. It counts only for steady_ticks, because a group that has lost its quorum
    // must not hold up the healing of the others.
    const auto goes_on = [&](const auto& move) {
      return move.first.first == id && survey_.now < move.second.seen_at + rules_.steady_ticks;
    };
    if (std::ranges::any_of(survey_.moves, goes_on)) ++used_slots_;
  }
  if (!next.founders.empty()) order_founding(id, seen);
  for (const NodeId host : next.hosts)
    spread_.load[host] += id == kHostListGroup ? 0 : 1;
  if (next != listed) plan_.change.placed[id] = std::move(next);
}

void Planner::track(GroupId id, const Survey::Group& seen, const Hosts& voters) {
  if (id != kHostListGroup) ++plan_.overview.leaders[seen.leader];
  Group group{id, &seen, voters, {}, seen.led.is_joint || !seen.working.empty()};
  for (const auto& [host, work] : seen.working) {
    if (work.kind == Order::Kind::move && !std::ranges::contains(voters, work.to))
      group.move = work;
  }
  for (const SeenMember& member : seen.led.members) {
    if (!list_.hosts.contains(member.host)) {
      const auto& unlisted = survey_.hosts.at(seen.leader).report.value().unlisted;
      if (unlisted.contains(member.host))
        plan_.change.described.push_back({unlisted.at(member.host)});
      return wait(id, "a member's host is not listed yet");
    }
    group.is_whole = group.is_whole && member.is_current();
    if (!member.is_voter) group.move = Order{Order::Kind::move, id, member.replaces, member.host};
  }
  if (group.move) count_move(*group.move);
  if (!group.move && group.is_busy) wait(id, "a change is under way");
  groups_.push_back(std::move(group));
}

/// A founder that is down or cordoned may be chosen, provided that the others are a quorum without
/// it.
void Planner::choose_founders(GroupId id, ListedGroup group) {
  wait(id,
       "the founding needs enough hosts that report, and that have the backup or the seed if there "
       "is one");
  if (!are_hosts_known_) return;
  Hosts ready = targets_;
  std::erase_if(ready, [&](NodeId host) {
    return group.is_from_backup && !survey_.hosts.at(host).report->has_backup;
  });
  const auto choose_from = [&](const Hosts& candidates) {
    while (group.hosts.size() < rules_.replicas) {
      const NodeId host = spread_.best(id, candidates, group.hosts);
      if (host == NodeId{0}) break;
      // The zones count more than the room, because a group can move only where it fits.
      Hosts equals = candidates;
      std::erase_if(equals, [&](NodeId other) {
        return spread_.crowding(other, group.hosts) > spread_.crowding(host, group.hosts) ||
               !room_.fits(id, other, Room::Purpose::healing);
      });
      group.hosts.push_back(equals.empty() ? host : spread_.best(id, equals, group.hosts));
    }
    return group.hosts.size();
  };
  const std::size_t running = choose_from(ready);
  Hosts absent = active_;
  std::erase_if(absent, [this](NodeId host) {
    return survey_.hosts.at(host).report && !list_.is_cordoned(host);
  });
  if (2 * running <= choose_from(absent)) return;
  for (const NodeId host : group.hosts) {
    ++spread_.load[host];
    group.founders.push_back({.id = host, .peer_urls = list_.hosts.at(host).member.peer_urls});
  }
  // A host of 0.8.0 would found the group at level 0, and a backup has a level of its own.
  const auto knows_level = [](const auto& each) { return each.second.knows_level; };
  if (!group.is_from_backup && std::ranges::all_of(list_.hosts, knows_level))
    group.level = list_.level.value_or(0);
  group.stage = Stage::placed;
  plan_.change.placed[id] = std::move(group);
}

/// The founders come from the committed list, and never from this round's plan. Otherwise two
/// coordinators could choose different founders, which would give two groups with one ID.
void Planner::order_founding(GroupId id, const Survey::Group& seen) {
  const ListedGroup& group = list_.groups.at(id);
  for (const Member& founder : group.founders) {
    const NodeId host = founder.id;
    if (std::ranges::contains(group.hosts, host) && survey_.hosts.contains(host) &&
        survey_.hosts.at(host).report && !seen.stored_on.contains(host) &&
        !seen.working.contains(host))
      plan_.orders[host].push_back({Order::Kind::found, id});
  }
}

void Planner::name_files_set_aside() {
  for (const NodeId host : active_) {
    const std::optional<HostReport>& report = survey_.hosts.at(host).report;
    const std::uint64_t mebibytes =
        report && report->disk ? report->disk->set_aside_bytes >> 20 : 0;
    if (mebibytes == 0) continue;
    say(host,
        " has " + std::to_string(mebibytes) +
            " MiB of old replicas in member/set-aside; move those files off its disk to make room",
        files_set_aside);
  }
}

void Planner::describe_waits() {
  plan_.overview.marks_obstacles = true;
  for (const auto& [cause, groups] : without_target_) {
    const auto& [kind, from] = cause;
    const char* reason = "no host can take a replica; add a host";
    if (kind == no_room) reason = "no host has room for a replica; add a host";
    if (kind == no_machine)
      reason = "each spare host shares its machine with a replica; add a host on another machine";
    plan_.overview.add(
        {kind, sentence_about(groups, reason), from, {groups.begin(), groups.end()}});
  }
  for (const auto& [reason, groups] : waiting_)
    plan_.overview.waiting.push_back(sentence_about(groups, reason));
}

}  // namespace raftkit::placement
