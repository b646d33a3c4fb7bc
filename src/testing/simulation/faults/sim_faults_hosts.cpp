// The faults of processes, disks and data directories.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/founders.hpp"
#include "base/level.hpp"
#include "core/quorum.hpp"
#include "driver/recovery.hpp"
#include "testing/simulation/placement/sim_placement.hpp"
#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

// --- processes

bool SimFaults::go_down(SimHost& host, Farewell farewell, SimTime lasts) {
  if (!host.is_up()) return false;
  disturb_by_loss(host, lasts);
  // The others keep their dead connections until they time out.
  if (farewell == Farewell::silent) world_.tickets_disturbed = world_.now() + lasts;
  count(host.faults.down, lasts);
  host.crash(farewell);
  return true;
}

bool SimFaults::set_trap(const Target& target) {
  const auto moment =
      static_cast<SimMoment>(target.b % (world_.has_hosts() ? kHostMoments : kNodeMoments));
  // A log in memory compacts in one step.
  if (moment == SimMoment::compacting && target.host.log().is_in_memory()) return false;
  victims_ = "the first node to reach the trigger";
  const auto is_set = std::make_shared<bool>(true);
  for (const auto& [id, each] : world_.hosts) {
    if (!each->is_up()) continue;
    each->when(moment, [this, is_set, &host = *each, lasts = target.lasts] {
      if (!world_.is_healed && !is_holding_ && std::exchange(*is_set, false))
        go_down(host, Farewell::close, lasts);
    });
  }
  return true;
}

bool SimFaults::strike_process(const Target& target) {
  SimHost& host = target.host;
  switch (target.fault) {
    case SimFault::kill:
    case SimFault::kill_leader:
      return go_down(host, Farewell::close, target.lasts);
    case SimFault::power_cut:
      return go_down(host, Farewell::silent, target.lasts);
    case SimFault::kill_all:
      victims_ = "all";
      return std::ranges::count_if(world_.hosts, [&](const auto& each) {
               return go_down(*each.second, Farewell::close, target.lasts);
             }) > 0;
    case SimFault::kill_amid:
      return set_trap(target);
    case SimFault::clock:
      host.clock().set_rate(90 + target.b % 21);
      return true;
    case SimFault::stop:
      if (!host.is_up()) return false;
      disturb_by_loss(host, target.lasts + seconds(2));
      count(host.faults.down, target.lasts + seconds(2));
      host.stop();
      return true;
    case SimFault::pause:
    case SimFault::pause_leader:
      if (!host.is_up()) return false;
      disturb_by_loss(host, target.lasts);
      host.process().pause();
      count(host.faults.paused, target.lasts, [this, &host] {
        world_.tickets_disturbed = host.faults.resumed_at = world_.now();
        if (host.is_up()) host.process().resume();
      });
      return true;
    default:
      return false;
  }
}

bool SimFaults::change_release(const Target& target) {
  if (target.fault == SimFault::end_hold) {
    victims_ = "all";
    world_.is_level_held = false;
    for (auto& [id, group] : world_.groups) {
      for (const auto& [member, replica] : group.replicas) {
        if (replica->is_up() && !world_.options.placed) replica->end_hold();
      }
    }
    return true;
  }
  SimHost& host = target.host;
  if (host.is_upgraded && !world_.is_level_held) return false;
  if (world_.is_level_held && world_.placement != nullptr && !world_.placement->has_held_level())
    return false;
  go_down(host, Farewell::close, target.lasts);
  host.is_upgraded = !host.is_upgraded;
  return true;
}

// --- a placed cluster

bool SimFaults::strike_cluster(const Target& target) {
  SimPlacement& placement = *world_.placement;
  switch (target.fault) {
    case SimFault::add_host:
      return placement.add_host(target.b % 2 == 0 ? std::nullopt : std::optional(target.a));
    case SimFault::retire_host:
      return placement.retire(target.host);
    case SimFault::add_group:
      return placement.add_group();
    case SimFault::pause_placement:
      after(target.lasts, [&placement] { placement.resume(); });
      return placement.pause();
    case SimFault::cordon:
      cordon(target.host, target.b % 4 == 0, target.lasts);
      cordon(
          target.a % 2 == 0 ? target.other : *world_.hosts.rbegin()->second, false, target.lasts);
      return true;
    case SimFault::lose_list:
      disturb_all(target.lasts);
      for (SimReplica* each : world_.group(kHostListGroup).serving()) {
        count(each->faults.down, target.lasts);
        if (each->host().is_responsive()) each->stop();
      }
      return true;
    default:
      return lose_hosts(target);
  }
}

/// The maintenance may take longer than `replace_after`.
void SimFaults::cordon(const SimHost& host, bool is_of_zone, SimTime lasts) {
  std::set<NodeId> hosts;
  for (const auto& [id, each] : world_.hosts) {
    if (each.get() == &host || (is_of_zone && each->zone == host.zone)) hosts.insert(id);
  }
  const auto stop = [this, end = plan_time() + lasts](SimHost& released) {
    if (world_.is_healed || is_holding_ || plan_time() >= end) return;
    world_.marks.hit("placement: a cordoned host is stopped");
    go_down(released, Farewell::close, end - plan_time());
  };
  SimCordons& cordons = world_.placement->cordons();
  if (cordons.begin(hosts, stop)) after(lasts, [&cordons, hosts] { cordons.end(hosts); });
}

bool SimFaults::lose_hosts(const Target& target) {
  std::vector<SimHost*> lost;
  for (const auto& [id, host] : world_.hosts) {
    const bool is_in_zone = target.fault == SimFault::lose_zone && host->zone == target.host.zone;
    if (host.get() == &target.host || is_in_zone) lost.push_back(host.get());
  }
  const auto can_lose = [this](const SimHost* each) { return operator_.can_lose(*each); };
  const auto keeps_quorum = [&](const auto& each) {
    const auto stays = [&](NodeId voter) {
      return !std::ranges::contains(lost, &each.second.replicas.at(voter)->host());
    };
    return core::is_quorum(each.second.membership(), stays);
  };
  // A move that is under way could give a group a second voter in the zone.
  const bool is_for_good = target.b % 2 == 0 && std::ranges::all_of(lost, can_lose) &&
                           std::ranges::all_of(world_.groups, keeps_quorum) &&
                           (lost.size() == 1 || world_.placement->judge().is_at_rest());
  for (SimHost* each : lost) {
    go_down(*each,
            target.b / 2 % 2 == 0 ? Farewell::close : Farewell::silent,
            target.lasts + world_.settings.placement.replace_after);
    each->faults.is_lost = each->faults.is_lost || is_for_good;
  }
  world_.marks.hit_if(is_for_good, "placement: hosts lost for good");
  return true;
}

// --- disks

bool SimFaults::strike_disk(const Target& target) {
  SimHost& host = target.host;
  SimLog& log = host.log();
  const bool has_files = host.is_up() && !log.is_in_memory();
  disturb_all(target.lasts);
  switch (target.fault) {
    case SimFault::slow_disk:
      host.faults.slowest_write = milliseconds(2 + target.b % 1500);
      count(host.faults.slow_disk, target.lasts);
      return true;
    case SimFault::crawling_disk:
      count(host.faults.crawling_disk, target.lasts);
      return true;
    case SimFault::hung_disk:
      count(host.faults.hung_disk, target.lasts);
      return true;
    case SimFault::hung_leader:
      if (target.b % 2 != 0) world_.delay_captures(target.lasts);
      count(target.b % 2 == 0 ? host.faults.hung_disk : target.in.leader()->faults.blocked,
            target.lasts);
      return true;
    case SimFault::failed_restore:
      // The newest machine is the one that needs a snapshot.
      count((target.b % 2 == 0 ? host : *world_.hosts.rbegin()->second).faults.failed_restore,
            target.lasts);
      return true;
    case SimFault::broken_disk:
      if (has_files) log.fail_after(target.b % 100);
      return has_files;
    case SimFault::failed_sync:
      if (has_files) log.fail_sync_after(target.b % 100);
      return has_files;
    case SimFault::full_disk:
      if (!has_files) return false;
      log.set_full(true);
      count(host.faults.full_disk, target.lasts, [&log] { log.set_full(false); });
      return true;
    default:
      return false;
  }
}

// --- damaged and lost disks

bool SimFaults::strike_identity(const Target& target) {
  const bool is_beyond_model = world_.settings.is_beyond_model;
  if (target.fault == SimFault::wipe || target.fault == SimFault::duplicate) {
    const std::vector<NodeId>& voters = target.in.membership().voters;
    SimHost& host = target.in.replicas.at(voters[target.a % voters.size()])->host();
    victims_ = std::to_string(host.id().value);
    if (is_beyond_model || !host.is_up() || !operator_.can_lose(host)) return false;
    if (target.fault == SimFault::duplicate) {
      start_impostor(host, SimHost::Kind::duplicate, target.lasts);
      return true;
    }
    // What it had made durable still counts for the checks, and nothing that comes after: whoever
    // heard of it may rely on it, as the others are enough to keep it.
    go_down(host, Farewell::close, target.lasts + seconds(1));
    host.faults.is_lost = true;
    after(target.lasts, [this, &host] { start_impostor(host, SimHost::Kind::wiped, seconds(5)); });
    return true;
  }

  SimHost& host = target.host;
  if (host.log().is_in_memory() || !operator_.can_lose(host)) return false;
  go_down(host, Farewell::close, target.lasts);
  const auto kind = static_cast<DiskDamage>(static_cast<unsigned>(target.fault) -
                                            static_cast<unsigned>(SimFault::rot));
  const std::uint64_t seed = world_.options.seed << 32U ^ std::uint64_t{target.a} << 16U ^ target.b;
  const bool is_damaged = host.log().damage(
      kind, is_beyond_model ? DamageScope::anywhere : DamageScope::noticeable, seed);
  has_left_model_ = has_left_model_ || (is_damaged && is_beyond_model);
  return is_damaged;
}

/// It starts with an empty disk and its first command line. No group counts on its log, so it has
/// checks of its own.
void SimFaults::start_impostor(const SimHost& host, SimHost::Kind kind, SimTime lasts) {
  disturb_paths(lasts);
  // Two of them would take each other for founders, and could start a group of their own.
  if (!world_.impostors.empty()) world_.impostors.back()->crash(Farewell::close);
  SimHost& impostor = *world_.impostors.emplace_back(
      std::make_unique<SimHost>(world_, host.id(), host.site(), kind));
  std::vector<SimReplica*> replicas;
  for (const auto& [id, group] : world_.groups) {
    const MembershipPtr founders = base::founded_at_level(*base::with_founders(*group.bootstrap),
                                                          world_.settings.founding_level);
    SimGroup& own = impostor.branch_off({world_.clock, id, {driver::kBootstrap, founders}});
    own.bootstrap = group.bootstrap;
    // A group that it founds alone knows no member that could refuse it.
    if (impostor.is_node() || (founders->contains(host.id()) && founders->voters.size() > 1))
      replicas.push_back(&impostor.add_replica(own, host.id()));
  }

  impostor.start();
  for (SimReplica* replica : replicas)
    impostor.start_group(*replica);
  after(lasts, [&impostor] { impostor.crash(Farewell::close); });
}

}  // namespace raftkit::testing
