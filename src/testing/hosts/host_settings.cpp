#include "testing/hosts/host_settings.hpp"

#include <utility>
#include <vector>

#include "base/founders.hpp"

namespace raftkit::testing {

namespace {

hub::HubOptions choose_hub_options(base::Random& random) {
  hub::HubOptions hub;
  hub.is_shared = true;
  hub.max_groups = 8;
  hub.max_waking = 2;
  hub.max_snapshots = 1 + random.below(2);
  hub.max_log_bytes = (2 + random.below(2)) * HostDisk::kSegmentBytes;
  hub.balance_leaders = chance(random, 75);
  hub.balance_after_timeouts = 2;
  if (chance(random, 25)) hub.max_held_bytes = 100'000;
  if (chance(random, 30)) hub.send_window_bytes = 4'000;
  if (chance(random, 25)) hub.requests_per_turn = 2;
  if (chance(random, 25)) hub.max_move_bytes = 2'000;
  return hub;
}

driver::DriverOptions choose_driver_options(base::Random& random) {
  driver::DriverOptions driver;
  RaftOptions& raft = driver.raft;
  if (chance(random, 40)) raft.log_window_bytes = 2'000;
  if (chance(random, 25)) raft.max_inflight_messages = 2;
  if (chance(random, 25)) raft.max_append_bytes = 500;
  raft.check_quorum = chance(random, 90);
  raft.pre_vote = chance(random, 90);
  if (raft.check_quorum && chance(random, 25)) {
    raft.lease_reads = LeaseReads::by_clock;
    // Clocks differ by up to a tenth either way, and a voter counts whole ticks.
    const SimTime promised = (raft.election_timeout_ticks - 2) * kHostTick;
    driver.lease_nanoseconds = static_cast<std::uint64_t>(promised.count()) / 100 * 80;
  }
  driver.request_timeout_ticks = 30;
  driver.promote_learners = chance(random, 30);
  const std::uint64_t snapshot_count = std::uint64_t{8} << random.below(5);
  driver.snapshots = {.snapshot_count = snapshot_count,
                      .snapshot_bytes = std::uint64_t{1} << 30,
                      .retained_entries = chance(random, 50) ? 0 : random.below(30),
                      .retained_bytes = 0,
                      .transfer_retained_entries = 20 * snapshot_count};
  return driver;
}

void add_group(HostWorld& world, GroupId id, const std::set<NodeId>& hosts) {
  Membership founders;
  for (const NodeId host : hosts) {
    founders.voters.push_back(host);
    founders.members.push_back({host, {}, {SimTransport::url_of(host)}});
    founders.members.back().is_witness = world.runs_witnesses(host);
  }
  const auto members = base::with_founders(founders);
  SimGroup& group = world.groups.try_emplace(id, members).first->second;
  group.wanted = hosts;
  if (world.has_sites()) group.checks.expect_witnesses();
  group.is_on_disk = chance(world.random, 40);
  for (const NodeId host : hosts)
    group.checks.added(host, {driver::kBootstrap, members});
}

}  // namespace

HostSettings choose_host_settings(base::Random& random) {
  HostSettings settings;
  settings.hub = choose_hub_options(random);
  settings.driver = choose_driver_options(random);
  if (settings.hub.send_window_bytes < settings.socket_bytes) settings.socket_bytes = 4'000;
  if (chance(random, 15)) settings.link.max_bulk_bytes = 20'000;
  if (chance(random, 15)) settings.link.max_control_bytes = 3'000;
  if (chance(random, 50)) settings.turn_delay = milliseconds(1);
  if (chance(random, 25)) settings.apply_delay = milliseconds(50);
  settings.max_padding_bytes = chance(random, 50) ? 24'000 : 200;
  settings.client_pause = milliseconds(200U << random.below(3));
  return settings;
}

void populate(HostWorld& world, HostFleet& fleet) {
  base::Random& random = world.random;
  const std::uint32_t hosts = 3 + random.below(3);
  const bool has_old_member = chance(random, 15);
  const std::uint32_t shared = has_old_member ? hosts - 1 : hosts;  // the old member is the last
  const std::uint32_t groups = 1 + random.below(8);
  for (std::uint32_t group = 0; group < groups; ++group) {
    const std::uint32_t voters = chance(random, 75) ? 3 : 1 + random.below(5);
    std::set<NodeId> placed;
    if (group == 0 && has_old_member) placed.insert(NodeId{hosts});
    while (placed.size() < std::min(voters, group == 0 ? hosts : shared))
      placed.insert(NodeId{1 + random.below(shared)});
    add_group(world, GroupId{group}, placed);
  }
  for (std::uint32_t host = 1; host <= hosts; ++host) {
    const auto kind = host <= shared ? SimHost::Kind::host : SimHost::Kind::old_member;
    fleet.hosts.emplace(NodeId{host},
                        std::make_unique<SimHost>(world, NodeId{host}, kind, fleet.hooks));
  }
}

HostSettings choose_site_settings(base::Random& random) {
  HostSettings settings = choose_host_settings(random);
  settings.members_per_site = 1 + random.below(2);
  settings.are_single_nodes = chance(random, 50);
  settings.driver.raft.pre_vote = true;  // The bound on the write gap assumes it.
  // Writes that were forwarded to a lost leader hold memory until they time out. Large ones would
  // exhaust a small limit, and the host would refuse new writes as overloaded.
  const bool has_memory = settings.hub.max_held_bytes == hub::HubOptions{}.max_held_bytes;
  settings.max_padding_bytes = has_memory && chance(random, 10) ? 4'000 : 100;
  settings.client_pause = milliseconds(150U << random.below(3));
  return settings;
}

void populate_sites(HostWorld& world, HostFleet& fleet) {
  std::vector<Site> sites(world.settings.members_per_site, Site::first);
  sites.resize(2 * sites.size(), Site::second);
  const std::uint32_t place = world.random.below(static_cast<std::uint32_t>(sites.size()) + 1);
  sites.insert(sites.begin() + place, Site::third);  // IDs break ties, so the witness's ID varies.
  const NodeId witness{place + 1};
  std::set<NodeId> hosts;
  for (const Site site : sites) {
    const NodeId id{hosts.size() + 1};
    hosts.insert(id);
    world.sites.emplace(id, site);
  }
  const bool are_nodes = world.settings.are_single_nodes;
  const std::uint32_t groups = are_nodes ? 1 : 1 + world.random.below(3);
  for (std::uint32_t group = 0; group < groups; ++group) {
    std::set<NodeId> founders = hosts;
    if (chance(world.random, 40)) founders.erase(witness);
    ++world.counts[founders.contains(witness) ? "witness is a founder" : "witness comes later"];
    add_group(world, GroupId{group}, founders);
    world.group(GroupId{group}).wanted = hosts;
  }
  const auto kind = are_nodes ? SimHost::Kind::old_member : SimHost::Kind::host;
  for (const NodeId id : hosts)
    fleet.hosts.emplace(id, std::make_unique<SimHost>(world, id, kind, fleet.hooks));
  ++world.counts[hosts.size() == 3 ? "LAYOUT 2+1" : "LAYOUT 4+1"];
  ++world.counts[are_nodes ? "LAYOUT single Nodes" : "LAYOUT Hosts"];
}

}  // namespace raftkit::testing
