#include "testing/simulation/placement/sim_placement_judge.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/quorum.hpp"
#include "testing/simulation/checks/sim_progress.hpp"

namespace raftkit::testing {

namespace {

/// After this time, every host has seen the result of a round of the coordinator.
constexpr SimTime kRest = seconds(4);

bool has_voter(const SimGroup& group, const SimHost& host) {
  const Member* member = hub::member_on(group.membership(), host.id());
  return member != nullptr && group.membership().is_voter(member->id);
}

bool works_fully(const SimWorld& world, SimHost& host) {
  const auto works = [&host](const auto& group) {
    const SimReplica* replica = host.find(group.first);
    return !has_voter(group.second, host) || (replica != nullptr && replica->faults.blocked == 0);
  };
  return host.is_responsive() && has_healthy_disk(host) && world.path_faults == 0 &&
         std::ranges::all_of(world.groups, works);
}

void check_voters(SimWorld& world, std::map<GroupId, std::size_t>& most_voters) {
  const std::size_t replicas = world.settings.placement.replicas;
  for (const auto& [id, group] : world.groups) {
    const std::size_t voters = group.membership().voters.size();
    std::size_t& most = most_voters[id];
    // A founder of the list that has never started stores nothing, and makes way for a successor.
    const auto has_never_run = [&group = group](const auto& each) {
      return group.bootstrap->contains(each.first) && each.second->starts() == 0 &&
             !group.membership().contains(each.first);
    };
    const auto spared = static_cast<std::size_t>(
        id == kHostListGroup ? std::ranges::count_if(group.replicas, has_never_run) : 0);
    require(voters >= most ||
                world.marks.excuses(voters + spared >= most, "excuse: a founder has never run"),
            "caution: group ",
            id.value,
            " has lost a voter that it needs");
    most = std::min({voters, replicas, id == kHostListGroup ? 3 : replicas});
  }
}

}  // namespace

std::vector<SimHost*> SimOrders::active(const SimWorld& world) const {
  std::vector<SimHost*> found;
  for (const auto& [id, host] : world.hosts) {
    if (!host->faults.is_lost && !retired.contains(id)) found.push_back(host.get());
  }
  return found;
}

bool SimOrders::lack_hosts(const SimWorld& world) const {
  std::set<std::uint64_t> machines;
  for (const SimHost* each : active(world))
    machines.insert(world.settings.are_zones_machines ? each->zone : each->id().value);
  return machines.size() < world.settings.placement.replicas;
}

void SimPlacementJudge::watch() {
  watch_hosts();
  watch_quorums();
  diagnosis_.check_faults_are_seen();
}

bool SimPlacementJudge::has_lasting_trouble(NodeId host) const {
  const auto found = troubles_.find(host);
  return found != troubles_.end() && found->second.last_seen == world_.now() &&
         world_.now() > found->second.began + seconds(20);
}

void SimPlacementJudge::note_order() {
  busy_at_ = world_.now();
  allow_moves();  // The cluster may obey before the operator's next look.
}

// --- caution

bool SimPlacementJudge::are_many_down() const {
  const auto is_missing = [this](const auto& host) {
    return !host.second->is_up() && !orders_.retired.contains(host.first) &&
           load_of(*host.second) > 0 && !orders_.cordoned.contains(host.first);
  };
  const auto missing = static_cast<std::size_t>(std::ranges::count_if(world_.hosts, is_missing));
  return missing > std::max<std::size_t>(1, world_.hosts.size() / 4);
}

bool SimPlacementJudge::is_untroubled() const {
  return world_.is_calm_for(kRest) && std::ranges::all_of(troubles_, [this](const auto& each) {
           return world_.now() > each.second.last_seen + kRest;
         });
}

/// A replica may move only after an order, for lack of disk space, or after its host has had
/// trouble for long. The coordinator adds up troubles that follow each other closely.
void SimPlacementJudge::watch_hosts() {
  const SimTime now = world_.now();
  for (const auto& [id, host] : world_.hosts) {
    const bool is_gone = host->faults.is_lost && load_of(*host) == 0 &&
                         !has_voter(world_.groups.at(kHostListGroup), *host);
    if (is_gone || works_fully(world_, *host)) continue;
    Trouble& trouble = troubles_.try_emplace(id, Trouble{now, now}).first->second;
    trouble = {now > trouble.last_seen + 2 * kRest ? now : trouble.began, now};
    busy_at_ = now;
    if (now > trouble.began + world_.settings.placement.replace_after - kRest ||
        host->log().is_full() || host->log().is_failing())
      note_cause();
  }
  // A small disk may get or lose the room for a replica at any time.
  has_cause_ =
      world_.marks.excuses(world_.settings.disk_bytes.has_value(), "excuse: small disks") ||
      has_cause_;
  if (!waits_for().empty() || orders_.lack_hosts(world_) || orders_.is_paused) busy_at_ = now;
  if (now > busy_at_ + kRest && !world_.settings.disk_bytes) has_cause_ = may_move_ = false;
  // The orders from before a pause have arrived by now.
  if (orders_.is_paused && orders_.paused_at && now > *orders_.paused_at + kRest && is_untroubled())
    may_move_ = false;
  allow_moves();

  check_voters(world_, most_voters_);
}

void SimPlacementJudge::allow_moves() {
  const bool is_held = (orders_.is_paused && orders_.paused_at) || are_many_down();
  world_.marks.hit_if(has_cause_ && is_held && !may_move_, "placement: moves are held back");
  may_move_ = may_move_ || (has_cause_ && !is_held);
}

void SimPlacementJudge::check_move(SimGroup& group, SimHost& target) {
  group.disturb();
  disks_.check_move(group, target);
  world_.marks.hit("placement: a move has its cause checked");
  require(may_move_ || !orders_.is_paused || !orders_.paused_at,
          "caution: a replica of group ",
          group.id.value,
          " begins to move during a pause");
  world_.expect(
      may_move_, "caution: a replica of group ", group.id.value, " moves without a cause");
  const auto is_moving = [](const auto& each) {
    return !each.second.membership().learners.empty();
  };
  // A coordinator cannot count the moves of a group whose leader does not report.
  world_.expect(std::cmp_less(std::ranges::count_if(world_.groups, is_moving),
                              world_.settings.placement.max_moves) ||
                    world_.marks.excuses(!is_untroubled(), "excuse: a move is not yet reported"),
                "caution: more replicas move at once than max_moves allows");
}

// --- service

void SimPlacementJudge::watch_quorums() {
  for (const auto& [id, host] : world_.hosts) {
    if (!host->is_up()) continue;
    if (host->faults.crawling_disk + host->faults.slow_disk > 0) slow_at_[id] = world_.now();
    if (!host->is_responsive() || world_.path_faults > 0 ||
        !host->placement().list()->hosts.contains(id))
      excuse_delays();
  }
  for (const auto& [id, group] : world_.groups) {
    const auto works = [this, &group = group](NodeId voter) {
      const SimReplica& replica = *group.replicas.at(voter);
      SimHost& host = replica.host();
      const auto is_blocked = [&host](const auto& each) {
        return host.find(each.first) != nullptr && host.find(each.first)->faults.blocked > 0;
      };
      return replica.is_up() && replica.driver().is_published() && has_healthy_disk(host) &&
             std::ranges::none_of(world_.groups, is_blocked);
    };
    if (group.faults > 0 || !core::is_quorum(group.membership(), works))
      lacked_quorum_at_[id] = world_.now();
  }
}

void SimPlacementJudge::check_delay(const SimGroup& group, NodeId host, SimTime began) {
  if (world_.returns != nullptr || began < lacked_quorum_at_[group.id] + kRest) return;
  const SimTime took = world_.now() - began;
  const SimTime budget = 5 * world_.settings.node.election_timeout;
  if (began < disturbed_at_ + kRest) {
    world_.marks.hit_if(took > budget, "excuse: a call meets a fault of a host or a path");
    return;
  }
  const auto has_bad_disk = [](const SimReplica* each) { return !has_healthy_disk(each->host()); };
  world_.marks.hit_if(std::ranges::any_of(group.members(), has_bad_disk),
                      "placement: a call is answered in time beside a bad disk");
  // The host's replica keeps a command that it has passed on for as long as it makes progress.
  if (took <= budget ||
      world_.marks.excuses(!world_.settings.has_ample_memory() && slow_at_[host] > began,
                           "excuse: a caller's slow host at its memory limit"))
    return;
  const std::string complaint = message_from("delay: a call on host ",
                                             host,
                                             " has taken ",
                                             took / milliseconds(1),
                                             " ms, although its group has had a working quorum",
                                             world_.describe());
  require_convergence(took < kLongestCall, complaint);
  world_.miss_budget(complaint);
}

void SimPlacementJudge::require_service() {
  const auto is_plain = [](const auto& each) {
    SimHost& host = *each.second;
    return !host.is_up() || (host.is_responsive() && has_healthy_disk(host));
  };
  const auto has_fault = [](const auto& each) {
    const auto is_blocked = [](const auto& replica) { return replica.second->faults.blocked > 0; };
    return each.second.faults > 0 || std::ranges::any_of(each.second.replicas, is_blocked);
  };
  if (world_.marks.excuses(world_.path_faults > 0 || !std::ranges::all_of(world_.hosts, is_plain) ||
                               std::ranges::any_of(world_.groups, has_fault),
                           "excuse: a fault is worse than a host that is down"))
    return;
  world_.marks.hit_if(!world_.is_healed, "placement: every host must serve during a fault");

  enum class Call : std::uint8_t { due, open, answered };
  const auto calls = std::make_shared<std::map<std::pair<NodeId, GroupId>, Call>>();
  const auto is_served = [&](const SimHost& host, const SimGroup& group) {
    const auto runs = [&](NodeId voter) { return group.replicas.at(voter)->is_up(); };
    // Only the hosts that list a host call it, so that it can ask them for the list.
    const auto lists_it = [&](const auto& other) {
      const auto id_of = [](const ClusterStatus::Host& each) { return each.member.id; };
      return other.second->is_responsive() &&
             std::ranges::contains(other.second->placement().status().hosts, host.id(), id_of);
    };
    if (!host.is_responsive() || group.id == kHostListGroup ||
        !core::is_quorum(group.membership(), runs) ||
        world_.marks.excuses(group.leader() == nullptr, "excuse: a called group has no leader") ||
        world_.marks.excuses(std::ranges::none_of(world_.hosts, lists_it),
                             "excuse: no host lists the caller"))
      return true;
    const std::pair key(host.id(), group.id);
    Call& call = (*calls)[key];
    if (call != Call::due) return call == Call::answered;
    call = Call::open;
    const auto done = [calls, key](error_code failed, const ProposeResult&) {
      calls->at(key) = failed ? Call::due : Call::answered;
    };
    const Bytes command = world_.bare_spare_command(*group.leader());
    host.placement().calls().propose(
        group.id, command, {world_.settings.session}, {done, host.placement().executor()});
    return false;
  };
  const auto are_all_served = [&] {
    bool is_done = true;
    for (const auto& [id, host] : world_.hosts) {
      for (const auto& [group_id, group] : world_.groups)
        is_done = is_served(*host, group) && is_done;
    }
    return is_done;
  };
  world_.await(kLongestCall,
               "a host does not serve a group that has a quorum",
               are_all_served,
               kLongestCall);
}

// --- the result

std::string SimPlacementJudge::waits_for() const {
  for (const auto& [id, host] : world_.hosts) {
    if (!host->is_up()) continue;
    const ClusterStatus status = host->placement().status();
    if (!status.moves.empty())
      return "group " + std::to_string(status.moves.front().group.value) + " moves";
    if (!status.waiting.empty()) return status.waiting.back();
  }
  return {};
}

void SimPlacementJudge::settle() {
  busy_at_ = world_.now();
  for (const SimTime end = world_.now() + kConvergence; world_.now() <= busy_at_ + kRest;
       world_.run_for(milliseconds(200))) {
    if (world_.is_cut_short()) return;
    if (world_.now() > end)
      throw NoConvergence("placement: it does not end: " + waits_for() + world_.describe());
  }
  for (SimHost* each : orders_.active(world_)) {
    const placement::DiskSpace space = disks_.measure(*each, {});
    // The log may have grown since the host has last measured it.
    world_.expect(load_of(*each) == 0 || 10 * space.free_bytes >= space.used_bytes,
                  "room: host ",
                  each->id(),
                  " keeps replicas on a disk that is nearly full: ",
                  space.free_bytes,
                  " bytes are free, and ",
                  space.used_bytes,
                  " are used");
  }
  check_places();
  check_leaders();
  for (const SimTime began = world_.now(); !diagnosis_.any_problem().empty();
       world_.run_for(milliseconds(50))) {
    if (world_.is_cut_short()) return;
    if (world_.now() <= began + seconds(20)) continue;
    const std::string complaint =
        "diagnosis: the cluster has settled, but " + diagnosis_.any_problem() + world_.describe();
    require_convergence(world_.now() < began + kConvergence, complaint);
    world_.miss_budget(complaint);
  }
  require_service();
}

std::size_t SimPlacementJudge::load_of(const SimHost& host) const {
  return static_cast<std::size_t>(std::ranges::count_if(world_.groups, [&](const auto& each) {
    return each.first != kHostListGroup && has_voter(each.second, host);
  }));
}

void SimPlacementJudge::check_places() const {
  const std::vector<SimHost*> hosts = orders_.active(world_);
  const bool has_room =
      !world_.marks.excuses(world_.settings.disk_bytes.has_value(), "excuse: small disks");
  std::set<std::uint32_t> zones;
  for (const SimHost* each : hosts) {
    zones.insert(each->zone);
    for (const SimHost* other : hosts)
      world_.expect(each->zone != other->zone || load_of(*each) <= load_of(*other) + 1 || !has_room,
                    "balance: host ",
                    each->id(),
                    " has far more replicas than host ",
                    other->id(),
                    world_.describe());
  }
  const std::size_t replicas = world_.settings.placement.replicas;
  for (const auto& [id, group] : world_.groups) {
    world_.last_group = id;
    std::multiset<std::uint32_t> used;
    for (const SimHost* each : hosts) {
      if (has_voter(group, *each)) used.insert(each->zone);
    }
    const bool has_enough =
        id == kHostListGroup ? used.size() >= std::min<std::size_t>(replicas, 3) && used.size() <= 5
                             : used.size() == replicas;
    require_convergence(has_enough && used.size() == group.membership().members.size(),
                        "placement: a group does not have its voters on active hosts",
                        world_.describe());
    if (!has_room) continue;
    const auto is_fatal = [&](std::uint32_t zone) { return 2 * used.count(zone) >= used.size(); };
    require_convergence(zones.size() < 3 || used.size() < 3 ||
                            (id != kHostListGroup && replicas != 3) ||
                            std::ranges::none_of(zones, is_fatal),
                        "placement: a group would not survive the loss of a zone",
                        world_.describe());
    const std::size_t wanted =
        world_.settings.are_zones_machines ? used.size() : std::min(zones.size(), used.size());
    world_.expect(std::set(used.begin(), used.end()).size() == wanted,
                  "placement: a group lies in too few zones",
                  world_.describe());
  }
}

void SimPlacementJudge::check_leaders() const {
  std::map<const SimHost*, std::vector<const SimGroup*>> led;
  for (const auto& [id, group] : world_.groups) {
    if (const SimReplica* leader = group.leader(); leader != nullptr && id != kHostListGroup)
      led[&leader->host()].push_back(&group);
  }
  for (const SimHost* idle : orders_.active(world_)) {
    // A leader remembers a slow disk or a failed transfer for minutes.
    const auto could_take = [idle](const SimGroup* group) {
      const driver::Driver& own = group->leader()->driver();
      const Member* member = hub::member_on(*own.membership(), idle->id());
      return member != nullptr && !own.handover().avoids(member->id);
    };
    const std::size_t its = led[idle].size();
    for (const auto& [host, groups] : led)
      world_.expect(groups.size() < its + 2 || std::ranges::none_of(groups, could_take),
                    "balance: host ",
                    idle->id(),
                    " leads too few groups",
                    world_.describe());
  }
}

}  // namespace raftkit::testing
