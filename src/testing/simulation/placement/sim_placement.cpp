#include "testing/simulation/placement/sim_placement.hpp"

#include <algorithm>
#include <utility>

#include "testing/simulation/endings/sim_returns.hpp"

namespace raftkit::testing {

SimPlacement::SimPlacement(SimWorld& world)
    : world_(world),
      groups_(std::min(world.settings.placement.groups, world.client_groups())),
      first_groups_(groups_) {
  for (const auto& [id, host] : world.hosts)
    host->zone = static_cast<std::uint32_t>(id.value % world.settings.zones);
}

placement::Setup SimPlacement::setup_of(SimHost& host) const {
  const SimSettings& settings = world_.settings;
  placement::Setup setup{settings.placement, {}};
  setup.options.groups = first_groups_;
  if (world_.origin != nullptr && world_.ordinal_of(host.id()) <= settings.founders)
    setup.backup[{}] = [&host] { return host.current({})->make_seed(); };
  (settings.are_zones_machines ? setup.options.machine : setup.options.zone) =
      "zone " + std::to_string(host.zone);
  setup.service = setup.proven = {.program = host.program};
  // A lone founder's options name no other host, and no host calls it once it is retired.
  if (settings.founders == 1 && world_.ordinal_of(host.id()) == 1 && host.last_list != nullptr)
    setup.addresses = *host.last_list;
  setup.set_aside = [&world = world_, &host](runtime::Group& group, auto done) {
    require(world.returns != nullptr, "placement: a replica is set aside without a recovery");
    world.returns->on_set_aside(host, {group.id(), group.replica().member()});
    done(std::string());
  };
  setup.measure = [this, &host](const std::vector<GroupId>& groups) {
    return disks_.measure(host, groups);
  };
  const bool is_founder = world_.ordinal_of(host.id()) <= settings.founders;
  // The cluster may have forgotten the last founder, which then needs --find-hosts.
  const bool is_last =
      settings.founders > 1 && std::ranges::all_of(world_.hosts, [&](const auto& each) {
        return world_.ordinal_of(each.first) > settings.founders || each.second.get() == &host ||
               each.second->faults.is_lost;
      });
  for (const auto& [id, other] : world_.hosts) {
    if (!is_founder || is_last) setup.contacts.push_back({id, {world_.network.url_of(id)}});
    if (is_founder && world_.ordinal_of(id) <= settings.founders)
      setup.founding_hosts.push_back(other->describe(id));
  }
  return setup;
}

SimHost* SimPlacement::any_host() {
  std::vector<SimHost*> hosts;
  for (const auto& [id, host] : world_.hosts) {
    if (host->is_responsive()) hosts.push_back(host.get());
  }
  return hosts.empty() ? nullptr : any_of(world_.random, hosts);
}

bool SimPlacement::add_host(std::optional<std::uint32_t> zone) {
  std::vector<std::size_t> counts(world_.settings.zones);
  for (const SimHost* each : orders_.active(world_))
    ++counts.at(each->zone);
  const auto emptiest =
      static_cast<std::uint32_t>(std::ranges::min_element(counts) - counts.begin());
  world_.add_host(Site::first).zone = zone.value_or(emptiest) % world_.settings.zones;
  judge_.note_cause();
  return true;
}

bool SimPlacement::retire(const SimHost& host) {
  judge_.note_cause();
  return orders_.retired.insert(host.id()).second;
}

bool SimPlacement::add_group() {
  if (groups_ == world_.client_groups()) return false;
  judge_.note_cause();
  ++groups_;
  return true;
}

/// A second pause could be ended by a late copy of the order that ended the first.
bool SimPlacement::pause() {
  return !orders_.paused_at && !std::exchange(orders_.is_paused, true);
}

placement::ListChange SimPlacement::missing_in(const ClusterStatus& status) const {
  placement::ListChange change;
  for (const ClusterStatus::Host& host : status.hosts) {
    if (orders_.retired.contains(host.member.id) && !host.is_retired)
      change.retired[host.member.id] = true;
  }
  for (GroupId id{first_groups_}; id.value < groups_; ++id.value) {
    if (!std::ranges::contains(status.groups, id)) change.added.try_emplace(id);
  }
  if (status.is_paused != orders_.is_paused) change.paused = orders_.is_paused;
  return change;
}

void SimPlacement::follow_advice(const std::string& reason) {
  for (const auto& [id, each] : world_.hosts) {
    if (each->faults.is_lost && reason.contains("retire those")) retire(*each);
  }
  if (!reason.contains("no host has room")) return;
  world_.marks.hit("placement: no host has room");
  if (!world_.is_healed || !world_.settings.disk_bytes || world_.now() < next_purchase_) return;
  next_purchase_ = world_.now() + seconds(12);
  const bool names_zone = reason.contains("in the zone");
  add_host(names_zone ? std::optional(static_cast<std::uint32_t>(reason.back() - '0'))
                      : std::nullopt);
  world_.hosts.rbegin()->second->disk_share = SimDisks::kLargeShare;
}

void SimPlacement::enlarge_disks() {
  for (const auto& [id, host] : world_.hosts) {
    if (world_.is_healed && judge_.has_lasting_trouble(id) &&
        world_.marks.excuses(host->has_outgrown_disk(), "excuse: the operator enlarges a disk"))
      host->disk_share = SimDisks::kLargeShare;
  }
}

/// The version of the previous release is known when a group has started.
void SimPlacement::tend_hold(placement::Placement& layer) {
  const bool is_held = layer.list()->held_level().has_value();
  is_level_held_ = is_level_held_ || is_held;
  if (is_held == world_.is_level_held || world_.group({}).serving().empty()) return;
  layer.change(placement::ListChange::holding(is_held ? std::nullopt
                                                      : std::optional(world_.previous_version)),
               {[](const Result<void>&) {}, layer.executor()});
}

void SimPlacement::look_after() {
  disks_.update();
  if (cordons_.is_busy()) judge_.note_order();
  judge_.watch();
  cordons_.check_quorums();
  enlarge_disks();
  if (orders_.lack_hosts(world_) && chance(world_.random, 5)) add_host({});
  const SimHost* host = world_.now() < next_order_ ? nullptr : any_host();
  if (host == nullptr) return;
  next_order_ = world_.now() + seconds(1);
  placement::Placement& layer = host->placement();
  const ClusterStatus status = layer.status();
  if (status.is_paused && !orders_.paused_at) orders_.paused_at = world_.now();
  for (const std::string& reason : status.waiting)
    follow_advice(reason);
  require(world_.options.previous_release || !layer.list()->held_level(),
          "placement: the cluster holds its level without an order");
  if (world_.options.previous_release) tend_hold(layer);
  const placement::ListChange change = missing_in(status);
  if (!change.retired.empty() || !change.added.empty() || change.paused) {
    judge_.note_order();
    layer.change(change, {[](const Result<void>&) {}, layer.executor()});
  }
  cordons_.look_after(layer);  // It may stop this host.
}

void SimPlacement::settle() {
  while (add_group()) {
  }
  judge_.settle();
  const auto is_upgraded = [](const SimHost* host) { return host->is_upgraded; };
  if (!world_.options.previous_release || world_.is_level_held ||
      !std::ranges::all_of(orders_.active(world_), is_upgraded))
    return;
  const auto has_risen = [](const auto& each) {
    const SimReplica* leader = each.second.leader();
    return each.first == kHostListGroup ||
           (leader != nullptr && leader->driver().membership()->level ==
                                     leader->state_machine().command_versions().newest);
  };
  world_.await(seconds(30), "the level does not rise after the upgrade", [&] {
    return std::ranges::all_of(world_.groups, has_risen);
  });
}

}  // namespace raftkit::testing
