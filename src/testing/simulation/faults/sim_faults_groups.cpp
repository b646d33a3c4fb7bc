// The faults that strike one group, its members, or its sites.
#include <algorithm>
#include <cstdint>
#include <vector>

#include "testing/simulation/faults/sim_damage.hpp"
#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

// --- members

bool SimFaults::strike_members(const Target& target) {
  SimReplica* by = target.in.leader();
  if (target.fault == SimFault::block_group) {
    if (target.b % 2 == 0) victims_ = "all";
    world_.delay_captures(target.lasts);
    for (SimReplica* each : target.in.members()) {
      if (target.b % 2 == 0 || &each->host() == &target.host)
        count(each->faults.blocked, target.lasts);
    }
    return true;
  }
  if (by == nullptr) return false;
  if (target.fault == SimFault::join_while_away) return join_while_away(target, *by);
  if (target.fault == SimFault::stale_log) return grow_stale_log(target, *by);
  if (target.fault == SimFault::transfer) return transfer(target, by);

  // Whoever is asked passes it on.
  SimReplica* const other = pick(target.a / 16).find(target.in.id);
  if (target.a % 4 == 0 && other != nullptr) by = other;
  victims_ = "a member";
  if (target.fault == SimFault::join) return operator_.join(*by, target.b) != nullptr;
  return operator_.reduce(
      *by,
      target.fault == SimFault::remove ? MemberOperation::remove : MemberOperation::make_learner,
      target.b);
}

bool SimFaults::transfer(const Target& target, SimReplica* by) {
  const std::vector<NodeId>& voters = by->driver().membership()->voters;
  const Member* member = hub::member_on(target.in.membership(), target.other.id());
  // To somebody who is just being removed.
  const bool is_leaving = target.a % 4 == 0 && !world_.options.placed;
  const NodeId to =
      is_leaving || member == nullptr ? voters[target.b / 8 % voters.size()] : member->id;
  if (is_leaving) operator_.reduce(*by, MemberOperation::remove, target.b);
  victims_ += " to " + std::to_string(target.in.replicas.at(to)->host().id().value);
  after(milliseconds(is_leaving ? 1 + target.a / 4 % 4 : 0), [by, to] {
    if (by->leads()) by->transfer_leadership(to);
  });
  return true;
}

bool SimFaults::join_while_away(const Target& target, SimReplica& leader) {
  constexpr std::uint32_t as_voter = 65;
  SimReplica* away = target.host.find(target.in.id);
  if (away == nullptr || away == &leader || !target.host.is_responsive()) return false;
  const SimReplica* newcomer = operator_.join(leader, as_voter);
  if (newcomer == nullptr) return false;

  const SimTime lasts = target.lasts + seconds(2);
  count(away->faults.down, lasts);
  target.host.is_node() ? static_cast<void>(go_down(target.host, Farewell::close, lasts))
                        : away->end();
  after(lasts - seconds(1), [&leader, id = newcomer->id()] {
    if (leader.leads()) leader.transfer_leadership(id);
  });
  return true;
}

/// The next election then has a candidate whose log is the longest, but not the newest.
bool SimFaults::grow_stale_log(const Target& target, SimReplica& leader) {
  constexpr int entries = 60;
  constexpr SimTime lasts = milliseconds(2'500);
  const SimHost* host = &leader.host();
  if (!cut(lasts,
           [host](const SimHost& from, const SimHost& to) { return &from == host || &to == host; }))
    return false;
  for (int count = 0; count < entries; ++count)
    leader.propose(world_.spare_command(leader), [](error_code, const ProposeResult&) {});
  after(lasts, [this, target] {
    const SimReplica* successor = target.in.leader();
    if (successor != nullptr && !world_.is_healed)
      go_down(successor->host(), Farewell::silent, target.lasts);
  });
  return true;
}

// --- one replica on a host that keeps running

bool SimFaults::strike_replica(const Target& target) {
  if (target.fault == SimFault::upgrade) {
    const auto old =
        std::ranges::find_if(world_.hosts, [](const auto& each) { return each.second->is_node(); });
    if (old == world_.hosts.end()) return false;
    victims_ = std::to_string(old->first.value);
    go_down(*old->second, Farewell::close, target.lasts);
    old->second->set_node(false);
    return true;
  }

  SimReplica* replica = target.b / 2 % 2 == 0 ? target.in.leader() : target.host.find(target.in.id);
  // A single Node has no life apart from its only group.
  if (replica == nullptr || replica->host().is_node() || !replica->host().is_responsive())
    return false;
  victims_ = std::to_string(replica->host().id().value);
  SimTraffic& traffic = replica->host().traffic();
  const auto set = [replica, fault = target.fault](bool is_on) {
    if (fault == SimFault::bad_batch) return replica->set_spoiling(is_on);
    if (replica->lists() != nullptr) replica->lists()->set_failing(is_on);
  };

  switch (target.fault) {
    case SimFault::end_group:
      if (target.b % 2 == 1) traffic.lose_notices(target.in.membership().members.size());
      count(replica->faults.down, target.lasts);
      replica->end();
      return true;
    case SimFault::stop_group:
      count(replica->faults.down, target.lasts);
      replica->stop();
      return true;
    case SimFault::lose_notices:
      traffic.lose_notices(1 + target.b / 4 % 4);
      return true;
    default:
      set(true);
      after(target.lasts, [set] { set(false); });
      return target.fault == SimFault::bad_batch || replica->lists() != nullptr;
  }
}

// --- hosts that own their replicas

bool SimFaults::strike_placement(const Target& target) {
  victims_ = "a member in group " + std::to_string(target.in.id.value);
  if (target.fault == SimFault::move) return operator_.move(target.in, target.a, target.b);
  repeat_notices(target.b % 2 == 0 ? 100 : 25);
  return !world_.notices.empty();
}

void SimFaults::repeat_notices(std::uint32_t percent) {
  for (const SimNotice& sent : world_.notices) {
    const SimHost& host = *world_.hosts.at(sent.to);
    if (!host.is_responsive() || !chance(world_.random, percent)) continue;
    world_.group(sent.notice.group).disturb();
    host.traffic().deliver_again(sent);
  }
}

// --- damage

bool SimFaults::strike_state(const Target& target) {
  SimReplica* replica = target.b % 2 == 0 ? target.in.leader() : target.host.find(target.in.id);
  // A run ends when a group has lost its last copy, so that must be rare.
  const bool spares_last_copy = target.a / 8 % 16 != 0;
  if (replica == nullptr || (spares_last_copy && !has_other_copy(*replica))) return false;
  if (target.fault == SimFault::spoil_log) {
    SimHost& host = replica->host();
    if (host.log().files().kind() == SimLogKind::leveldb) return false;
    go_down(host, Farewell::close, target.lasts);
    host.log().lose_entries(world_.random.next());
    for (auto& [id, group] : world_.groups) {
      if (!group.replicas.empty()) note_damage(group);  // A placed group may not be founded yet.
    }
  } else if (!damage_replica(*replica, target.fault)) {
    return false;
  }
  victims_ = std::to_string(replica->host().id().value);
  if (target.fault == SimFault::lose_state && (target.in.is_on_disk || target.b / 4 % 2 == 0))
    go_down(replica->host(), Farewell::close, target.lasts);
  if (target.b / 2 % 2 == 0) kill_during_repair(*replica, target.lasts);
  return true;
}

void SimFaults::kill_during_repair(SimReplica& replica, SimTime lasts) {
  if (world_.is_healed || !replica.group().is_damaged) return;
  const bool is_repairing = replica.is_up() && !replica.driver().is_sound();
  if (is_repairing && chance(world_.random, replica.driver().repairs().wants_state() ? 3 : 30)) {
    // The last steps, such as the compaction, come after the replica is sound.
    return after(milliseconds(world_.random.below(20)),
                 [this, &replica, lasts] { go_down(replica.host(), Farewell::silent, lasts); });
  }
  after(milliseconds(is_repairing ? 3 : 50),
        [this, &replica, lasts] { kill_during_repair(replica, lasts); });
}

// --- sites

void SimFaults::lose_site(Site site, std::uint32_t manner, SimTime lasts) {
  disturb_all(lasts);
  if (manner == 2)
    cut(lasts, [site](const SimHost& from, const SimHost& to) {
      return (from.site() == site) != (to.site() == site);
    });
  for (const auto& [id, host] : world_.hosts) {
    if (manner < 2 && host->site() == site)
      go_down(*host, manner == 0 ? Farewell::silent : Farewell::close, lasts);
  }
}

bool SimFaults::strike_sites(const Target& target) {
  const auto site = static_cast<Site>(target.a % (target.fault == SimFault::lose_site ? 3 : 2));
  victims_ = "site " + std::to_string(static_cast<int>(site) + 1);
  const auto opposite = site == Site::first ? Site::second : Site::first;
  const SimTime later = milliseconds(target.b / 4 % 3 == 0 ? target.b % 10 : target.b % 3'000);

  switch (target.fault) {
    case SimFault::lose_site:
      lose_site(site, target.b % 3, target.lasts);
      return true;
    case SimFault::lose_last_site:
      lose_site(site, target.b % 2, target.lasts + seconds(3));
      after(later, [this, opposite] { lose_site(opposite, 0, {}); });
      return true;
    case SimFault::change_alone:
      lose_site(site, target.b % 2, target.lasts + seconds(3));
      after(later, [this, change = target]() mutable {
        change.fault = change.a / 2 % 2 == 0 ? SimFault::join : SimFault::remove;
        if (!world_.is_healed) strike_members(change);
      });
      return true;
    case SimFault::cut_sites:
      return cut(target.lasts, [](const SimHost& from, const SimHost& to) {
        return !from.runs_witnesses() && !to.runs_witnesses() && from.site() != to.site();
      });
    case SimFault::slow_site:
      disturb_all(target.lasts + seconds(2));
      for (const auto& [id, host] : world_.hosts) {
        if (host->site() != site) continue;
        host->faults.slowest_write = milliseconds(100U << target.b % 3);
        count(host->faults.hung_disk, target.lasts);
        count(host->faults.slow_disk, target.lasts + seconds(2));
      }
      return true;
    default:
      return make_bad_request(target);
  }
}

bool SimFaults::make_bad_request(const Target& target) {
  SimReplica* by = target.host.find(target.in.id);
  if (by == nullptr) return false;
  victims_ = std::to_string(target.host.id().value);
  if (by->is_witness()) {
    by->propose(Bytes::copy_of("x"), [](error_code code, const ProposeResult&) {
      require(code.failed(), "witness role: a witness serves a client");
    });
    by->read([] { fail("witness role: a witness serves a client"); }, [](error_code) {});
  }

  MembershipChange change;  // Either witnesses become the majority, or a member changes its role.
  for (NodeId id{1'000}; id.value < 1'016; ++id.value)
    change.steps.push_back({MemberOperation::make_witness, {id, {}, {world_.network.url_of(id)}}});
  const Member& member = any_of(world_.random, target.in.membership().members);
  if (member.store != StoreId{0} && target.b % 4 != 0)
    change.steps = {
        {member.is_witness ? MemberOperation::make_learner : MemberOperation::make_witness,
         Member{member.id},
         true}};
  by->change_membership(change, [this](error_code code) {
    require(code.failed(), "witness members: an invalid change is acknowledged");
    world_.marks.hit_if(code == Errc::invalid_argument, "witness: invalid change refused");
  });
  return true;
}

}  // namespace raftkit::testing
