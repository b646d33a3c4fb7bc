// The choice of faults, and the faults of processes and disks.
#include "testing/hosts/host_faults.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "hub/catalog.hpp"

namespace raftkit::testing {

std::span<const HostFaults::Kind> HostFaults::kinds() {
  static constexpr auto all = std::to_array<Kind>({
      {"FAULT kill", Scope::process, &HostFaults::kill},
      {"FAULT power cut", Scope::process, &HostFaults::cut_power},
      {"FAULT kill several", Scope::process, &HostFaults::kill_several},
      {"FAULT kill amid", Scope::process, &HostFaults::kill_amid},
      {"FAULT stop", Scope::process, &HostFaults::stop},
      {"FAULT pause", Scope::process, &HostFaults::pause},
      {"FAULT clock", Scope::process, &HostFaults::change_clock},
      {"FAULT upgrade", Scope::process, &HostFaults::upgrade},
      {"FAULT wipe", Scope::process, &HostFaults::wipe},
      {"FAULT duplicate", Scope::process, &HostFaults::duplicate},
      {"FAULT slow disk", Scope::disk, &HostFaults::slow_disk},
      {"FAULT hung disk", Scope::disk, &HostFaults::hang_disk},
      {"FAULT full disk", Scope::disk, &HostFaults::fill_disk},
      {"FAULT broken disk", Scope::disk, &HostFaults::break_disk},
      {"FAULT failed sync", Scope::disk, &HostFaults::fail_sync},
      {"FAULT damaged disk", Scope::disk, &HostFaults::damage_disk},
      {"FAULT split", Scope::network, &HostFaults::split},
      {"FAULT isolate", Scope::network, &HostFaults::isolate},
      {"FAULT mute", Scope::network, &HostFaults::mute},
      {"FAULT deafen", Scope::network, &HostFaults::deafen},
      {"FAULT cut pair", Scope::network, &HostFaults::cut_pair},
      {"FAULT flap", Scope::network, &HostFaults::flap},
      {"FAULT slow path", Scope::network, &HostFaults::slow_path},
      {"FAULT reset", Scope::network, &HostFaults::reset},
      {"FAULT corrupt", Scope::network, &HostFaults::corrupt},
      {"FAULT replay", Scope::network, &HostFaults::replay},
      {"FAULT oversize", Scope::network, &HostFaults::oversize},
      {"FAULT garble", Scope::network, &HostFaults::garble},
      {"FAULT end group", Scope::group, &HostFaults::end_group},
      {"FAULT stop group", Scope::group, &HostFaults::stop_group},
      {"FAULT lose notices", Scope::group, &HostFaults::lose_notices},
      {"FAULT end group silently", Scope::group, &HostFaults::end_group_silently},
      {"FAULT hung state machine", Scope::group, &HostFaults::hang_state_machine},
      {"FAULT failed state machine", Scope::group, &HostFaults::fail_state_machine},
      {"FAULT bad batch", Scope::group, &HostFaults::spoil_batch},
      {"FAULT transfer", Scope::group, &HostFaults::transfer},
      {"FAULT move", Scope::group, &HostFaults::move},
      {"FAULT move while away", Scope::group, &HostFaults::move_while_away},
      {"FAULT demote", Scope::group, &HostFaults::demote},
      {"FAULT start erased", Scope::group, &HostFaults::start_erased},
  });
  return all;
}

HostFaults::HostFaults(HostWorld& world, HostFleet& fleet, Placement& placement)
    : world_(world), fleet_(fleet), placement_(placement) {
  world_.has_sites() ? enable_site_kinds() : enable_host_kinds();
  const auto replays = [](const Kind* kind) { return kind->inject == &HostFaults::replay; };
  if (std::ranges::any_of(enabled_, replays)) world_.network.keep_what_is_sent();
}

void HostFaults::enable_host_kinds() {
  // Only runs with few faults, or with faults of single groups, leave other groups alone.
  const std::uint32_t style = world_.random.below(8);
  const bool is_for_groups = style < 2;
  longest_pause_ = style == 2 ? seconds(6) : milliseconds(1'500);
  for (const Kind& kind : kinds()) {
    const bool fits = is_for_groups ? kind.scope == Scope::group : chance(world_.random, 40);
    if (fits || kind.inject == &HostFaults::move) enabled_.push_back(&kind);
    if (fits && kind.inject == &HostFaults::fill_disk) enabled_.push_back(&kind);  // twice as often
  }
}

void HostFaults::start() {
  // Some runs have faults while the groups are founded.
  world_.clock.after(chance(world_.random, 30) ? SimTime(0) : seconds(2), [this] { plan_next(); });
}

void HostFaults::plan_next() {
  at(world_.clock.now() + between(world_.random, SimTime(0), longest_pause_), [this] {
    inject(*base::any_of(world_.random, enabled_));
    plan_next();
  });
}

void HostFaults::inject(const Kind& kind) {
  const std::vector<SimHost*> hosts = fleet_.responsive();
  if (hosts.empty()) return;
  base::Random& random = world_.random;
  SimHost& host = *base::any_of(random, hosts);
  std::vector<NodeId> others;
  for (const auto& [id, each] : fleet_.hosts) {
    if (id != host.id()) others.push_back(id);
  }
  const NodeId other = base::any_of(random, others);
  const GroupId group{random.below(static_cast<std::uint32_t>(world_.groups.size()))};
  const SimTime longest = chance(random, 25) ? seconds(8) : seconds(3);
  const SimTime end = world_.clock.now() + between(random, milliseconds(50), longest);
  const auto until = static_cast<std::uint64_t>(end / milliseconds(1));
  world_.note(kind.name, host.id(), group, other.value, until);
  if (!(this->*kind.inject)({host, other, group, end})) return world_.note("not now", host.id());
  ++world_.counts[kind.name];
  if (kind.scope == Scope::network)
    world_.paths_faulty_until = std::max(world_.paths_faulty_until, end);
  if (kind.scope == Scope::network || kind.scope == Scope::disk) disturb_all(end);
}

void HostFaults::at(SimTime end, SimAction action) {
  world_.clock.after(end - world_.clock.now(), [this, action = std::move(action)]() mutable {
    if (!is_healed_) action();
  });
}

void HostFaults::heal() {
  is_healed_ = true;
  world_.note("HEAL", {});
  world_.network.heal_all();
  world_.paths_faulty_until = std::min(world_.paths_faulty_until, world_.clock.now());
  for (const auto& outsider : fleet_.outsiders)
    outsider->crash(SimNetwork::Farewell::close);
  for (const auto& [id, host] : fleet_.hosts) {
    if (host->disk().is_failing()) go_down(*host, SimNetwork::Farewell::close, world_.clock.now());
    host->heal();
  }
  fleet_.down_until.clear();
  fleet_.stopped_until.clear();
}

// --- which groups a fault disturbs

void HostFaults::disturb_all(SimTime end) {
  hosts_faulty_until_ = std::max(hosts_faulty_until_, end);
  for (auto& [id, group] : world_.groups)
    group.disturb(end);
}

void HostFaults::disturb_by_loss(const SimHost& host, SimTime end) {
  const RaftOptions& raft = world_.settings.driver.raft;
  // Without pre-votes and loyal voters, a member that comes back may depose the leader.
  const bool is_alone = world_.clock.now() > hosts_faulty_until_ + seconds(3);
  if (!is_alone || !raft.pre_vote || !raft.check_quorum) return disturb_all(end);
  hosts_faulty_until_ = end;
  for (auto& [id, group] : world_.groups) {
    const SimReplica* replica = host.find(id);
    const bool is_spared = group.keeps_term && group.members().voters.size() > 2 &&
                           (replica == nullptr || !replica->leads());
    group.disturb(end);
    group.keeps_term = is_spared;
    if (is_spared && replica != nullptr) ++world_.counts["group must keep its term without a host"];
  }
}

// --- processes

void HostFaults::go_down(SimHost& host, SimNetwork::Farewell farewell, SimTime end) {
  disturb_by_loss(host, end);
  host.crash(farewell);
  fleet_.down_until[host.id()] = end;
}

void HostFaults::kill_for_good(SimHost& host) {
  const bool is_silent = chance(world_.random, 50);
  world_.mark("host stays dead", host.id());
  go_down(host,
          is_silent ? SimNetwork::Farewell::silent : SimNetwork::Farewell::close,
          world_.clock.now());
  fleet_.dead = host.id();
}

bool HostFaults::kill(const Target& target) {
  go_down(target.host, SimNetwork::Farewell::close, target.end);
  return true;
}

bool HostFaults::cut_power(const Target& target) {
  go_down(target.host, SimNetwork::Farewell::silent, target.end);
  return true;
}

bool HostFaults::kill_several(const Target& target) {
  const bool hits_all = chance(world_.random, 30);
  for (const auto& [id, host] : fleet_.hosts) {
    const bool is_hit = hits_all || id == target.host.id() || id == target.other;
    if (is_hit) go_down(*host, SimNetwork::Farewell::silent, target.end);
  }
  return true;
}

bool HostFaults::kill_amid(const Target& target) {
  const SimTime pause = target.end - world_.clock.now();
  // The first host to reach one of these moments is killed.
  const auto is_set = std::make_shared<bool>(true);
  for (SimHost* host : fleet_.responsive()) {
    host->when(static_cast<HostMoment>(world_.random.below(kHostMoments)), [=, this] {
      if (is_healed_ || !std::exchange(*is_set, false)) return;
      world_.mark("killed at a chosen moment", host->id());
      go_down(*host, SimNetwork::Farewell::close, world_.clock.now() + pause);
    });
  }
  return true;
}

bool HostFaults::stop(const Target& target) {
  disturb_by_loss(target.host, target.end + seconds(2));
  fleet_.down_until[target.host.id()] = target.end;
  target.host.stop();
  return true;
}

bool HostFaults::pause(const Target& target) {
  disturb_by_loss(target.host, target.end);
  target.host.pause();
  at(target.end, [&host = target.host] { host.resume(); });
  return true;
}

bool HostFaults::change_clock(const Target& target) {
  target.host.set_clock_rate(90 + world_.random.below(21));
  return true;
}

bool HostFaults::upgrade(const Target& target) {
  const auto old =
      std::ranges::find_if(fleet_.hosts, [](const auto& each) { return each.second->is_old(); });
  if (old == fleet_.hosts.end()) return false;
  go_down(*old->second, SimNetwork::Farewell::close, target.end);
  old->second->upgrade();
  return true;
}

// --- lost disks

/// The others can tell a new disk from the lost one only if they know the lost one.
bool HostFaults::can_lose(const SimHost& host) const {
  if (has_impostor_ || !fleet_.outsiders.empty()) return false;
  return std::ranges::all_of(world_.groups, [&](const auto& each) {
    const Membership& members = each.second.members();
    const Member* member = hub::member_on(members, host.id());
    return can_change(each.first) && placement_.is_remembered(each.first) &&
           (member == nullptr || (members.voters.size() > 2 && member->store != StoreId{0}));
  });
}

/// A new host with a new ID takes the place of `host`, which is down.
void HostFaults::replace(SimHost& host) {
  const NodeId lost = host.id();
  const NodeId id{fleet_.hosts.rbegin()->first.value + 1};
  world_.mark("host is replaced", lost);
  disturb_all(world_.clock.now());
  fleet_.outsiders.push_back(std::move(fleet_.hosts.at(lost)));
  fleet_.hosts.erase(lost);
  fleet_.hosts.emplace(id,
                       std::make_unique<SimHost>(world_, id, SimHost::Kind::host, fleet_.hooks));
  for (auto& [group, its] : world_.groups) {
    if (its.wanted.erase(lost) > 0) its.wanted.insert(id);
  }
}

/// It founds its groups again, as a host does that is started with its first command line.
void HostFaults::start_impostor(NodeId id, SimHost::Kind kind, SimTime end) {
  has_impostor_ = true;
  disturb_all(end);
  SimHost& impostor =
      *fleet_.outsiders.emplace_back(std::make_unique<SimHost>(world_, id, kind, fleet_.hooks));
  impostor.start();
  for (const auto& [group, its] : world_.groups) {
    // A group that it founds alone knows no member that could refuse it.
    if (its.founders->contains(id) && its.founders->voters.size() > 1)
      impostor.start_group(group, id);
  }
  at(end, [&impostor] { impostor.crash(SimNetwork::Farewell::close); });
}

bool HostFaults::wipe(const Target& target) {
  if (!can_lose(target.host)) return false;
  go_down(target.host, SimNetwork::Farewell::close, target.end);
  replace(target.host);
  start_impostor(target.host.id(), SimHost::Kind::wiped, target.end);
  return true;
}

bool HostFaults::duplicate(const Target& target) {
  if (!can_lose(target.host)) return false;
  world_.paths_faulty_until = std::max(world_.paths_faulty_until, target.end);
  start_impostor(target.host.id(), SimHost::Kind::duplicate, target.end);
  return true;
}

// --- disks

bool HostFaults::slow_disk(const Target& target) {
  target.host.slow_disk(milliseconds(50U << world_.random.below(6)), target.end);
  disturb_all(target.end + seconds(2));
  return true;
}

bool HostFaults::hang_disk(const Target& target) {
  target.host.hang_disk(target.end);
  return true;
}

bool HostFaults::fill_disk(const Target& target) {
  target.host.disk().fill();
  at(target.end, [&host = target.host] { host.disk().make_room(); });
  return true;
}

bool HostFaults::break_disk(const Target& target) {
  target.host.disk().fail_after(world_.random.below(20));
  return true;
}

bool HostFaults::fail_sync(const Target& target) {
  target.host.disk().fail_sync_after(world_.random.below(5));
  return true;
}

/// If the host cannot be spared, it starts again with its undamaged disk.
bool HostFaults::damage_disk(const Target& target) {
  const bool is_replaceable = can_lose(target.host);
  go_down(target.host, SimNetwork::Farewell::close, target.end);
  if (!target.host.disk().reports_damage(
          static_cast<DiskDamage>(world_.random.below(kDiskDamages))))
    return true;
  world_.mark("damage is reported", target.host.id());
  if (is_replaceable) replace(target.host);
  return true;
}

}  // namespace raftkit::testing
