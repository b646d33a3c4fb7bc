#include "testing/simulation/sim_settings.hpp"

#include <algorithm>
#include <sstream>

namespace raftkit::testing {

namespace {

/// Proposals of one client that wait at the same time while nothing is wrong: in a session it may
/// send a copy.
constexpr std::size_t kMostAtOnce = 2;
/// What one of them counts for while it waits.
constexpr std::size_t kBytesBesidePadding = 450;
constexpr std::size_t kUsualPadding = 200;

/// Leaves the option as it is, or with the same chance sets it to one of the others.
template <class Option>
void choose(base::Random& random,
            Option& option,
            std::initializer_list<std::type_identity_t<Option>> others) {
  const std::uint32_t choice = random.below(2 * static_cast<std::uint32_t>(others.size()));
  if (choice < others.size()) option = others.begin()[choice];
}

void choose_protocol(base::Random& random, NodeOptions& node) {
  // The checks' time limits allow for no election timeout above a second.
  if (chance(random, 15)) node.election_timeout = milliseconds(500 + 100 * random.below(5));
  if (chance(random, 10)) node.heartbeat_interval = milliseconds(50);
  node.check_quorum = chance(random, 88);
  node.pre_vote = chance(random, 88);
  node.promote_learners = chance(random, 60);
  node.lease_reads = node.check_quorum && chance(random, 25);
  node.clock_drift_percent = chance(random, 80) ? 20 : 50;  // Clocks are off by up to a tenth.
  node.shorten_first_wait = chance(random, 25);
  node.apply_on_strand = chance(random, 15);
  choose(random, node.request_timeout, {milliseconds(4'000)});
  if (chance(random, 20)) node.stall_timeout = node.election_timeout * (1 + 2 * random.below(2));
}

/// No two limits are equal, so that none can stand for another.
void choose_limits(base::Random& random, NodeOptions& node, const SimulationOptions& options) {
  choose(random, node.log_window_bytes, {0, 2'000});
  choose(random, node.max_inflight_messages, {1, 3});
  choose(random, node.max_inflight_bytes, {800, 4'000});
  choose(random, node.max_append_bytes, {500});
  choose(random, node.max_uncommitted_bytes, {3'000});
  const std::size_t clients = std::max<std::size_t>(1, options.clients);
  choose(random,
         node.max_pending_bytes,
         {kMostAtOnce * clients * (kBytesBesidePadding + kUsualPadding), 30'000});
  choose(random, node.max_pending_reads, {clients, clients + 2});
  choose(random, node.max_command_bytes, {25'000});
  if (options.command) node.max_command_bytes = std::size_t{8} << 20;

  node.snapshot_count = std::uint64_t{10} << random.below(options.groups > 0 ? 5 : 7);
  if (chance(random, 25)) node.snapshot_bytes = 20'000;
  node.retained_entries = chance(random, 50) ? 0 : random.below(50);
  node.retained_bytes = chance(random, 25) ? 2'500 : 0;
  if (chance(random, 20)) node.max_retained_bytes = 6'000;
}

void choose_host(base::Random& random, SimSettings& settings) {
  HostOptions& host = settings.host;
  host.heartbeat_interval = settings.node.heartbeat_interval;
  host.election_timeout = settings.node.election_timeout;
  host.restart_pause = std::chrono::seconds(2);
  choose(random, host.apply_threads, {1, 2, 3});
  host.max_waking = chance(random, 80) ? 2 : host.max_waking;
  host.max_snapshots = 1 + random.below(2);
  host.max_log_bytes = (2 + random.below(2)) * SimFiles::kSegmentBytes;
  if (chance(random, 25)) host.max_held_bytes = 100'000;
  host.balance_leaders = chance(random, 75);
  if (chance(random, 15)) host.rank = [](GroupId /*group*/, NodeId id) { return id.value; };

  settings.log = SimLogKind::wal;
  settings.hub.balance_after_timeouts = 2;
  if (chance(random, 30)) settings.hub.send_window_bytes = settings.socket_bytes = 4'000;
  if (chance(random, 25)) settings.hub.requests_per_turn = 2;
  if (chance(random, 25)) settings.hub.max_move_bytes = 2'000;
}

void choose_workload(base::Random& random,
                     SimSettings& settings,
                     const SimulationOptions& options) {
  const bool has_hosts = options.groups > 0;
  settings.client_pause =
      milliseconds((has_hosts || options.witness ? 80U : 20U) << random.below(has_hosts ? 5 : 6));
  settings.leader_percent = 25 * random.below(4);
  // Without faults nothing is to be refused, even if all clients ask the same node.
  const std::size_t room =
      settings.node.max_pending_bytes / (kMostAtOnce * std::max<std::size_t>(1, options.clients));
  settings.max_padding_bytes =
      std::min(chance(random, has_hosts ? 50 : 25) ? 20'000 : kUsualPadding,
               room - std::min(room, kBytesBesidePadding));

  settings.has_sessions = !options.command && chance(random, 75);
  SessionOptions& session = settings.session;
  session.timeout = seconds(chance(random, 50) ? 60 : 1 + random.below(10));
  if (chance(random, 25)) session.max_sessions = 2;  // It must not evict the others' sessions.
  if (chance(random, 25)) session.max_unanswered = 2;
  if (chance(random, 25)) session.max_answer_bytes = 30;
}

void choose_placement(base::Random& random,
                      SimSettings& settings,
                      const SimulationOptions& options) {
  // As launch_host() and Placement::prepare() do.
  settings.host.balance_leaders = settings.node.promote_learners = false;
  ++settings.host.max_groups;
  // Most events of a placed run are the beats between its hosts.
  if (settings.node.election_timeout == seconds(1) && options.seed % 5 != 0)
    settings.node.heartbeat_interval = milliseconds(200);

  PlacementOptions& placement = settings.placement;
  placement.groups = options.groups - (options.groups > 1 && chance(random, 25) ? 1 : 0);
  choose(random, placement.replicas, {1, 2, 3, 4, 5});
  placement.replace_after = seconds(8 + random.below(8));
  placement.max_moves = 1 + random.below(3);
  settings.founders = chance(random, 20) ? 1 : options.nodes;
  settings.are_zones_machines = chance(random, 15);
  settings.zones = settings.are_zones_machines ? std::max(3 + random.below(2), placement.replicas)
                                               : 2 + random.below(3);
  choose(random, settings.state_padding_bytes, {5'000, 70'000});
  // A host may store two snapshots of each group, and receive a third.
  if (!chance(random, 40)) return;
  settings.disk_bytes = 3 * options.groups * settings.state_padding_bytes +
                        (8 + random.below(10)) * SimFiles::kSegmentBytes;
  while (settings.group_bytes.size() < options.groups)
    settings.group_bytes.push_back(std::uint64_t{2} << (20 + random.below(5)));
}

}  // namespace

SimSettings choose_settings(const SimulationOptions& options) {
  base::Random random(options.seed);
  SimSettings settings;
  settings.is_on_disk = random.below(2) == 0;
  if (random.below(2) != 0) settings.loop_delay = milliseconds(1);
  if (chance(random, 25)) settings.apply_delay = milliseconds(50);
  if (chance(random, 25)) settings.log = chance(random, 50) ? SimLogKind::wal : SimLogKind::leveldb;
  // Long enough for requests to a node that is not whole yet.
  if (chance(random, 25)) settings.restore_delay = milliseconds(1'500);
  choose(random, settings.transfer_delay, {milliseconds(300)});
  if (options.witness) settings.distance = milliseconds(10 * random.below(4));
  settings.has_timer = base::Random(options.seed ^ 0x71e2).below(2) == 0;
  settings.has_priorities = options.seed % 8 == 0;
  settings.is_beyond_model =
      options.groups == 0 && base::Random(options.seed ^ 0xd15c).below(16) == 0;

  const std::size_t scale = options.groups > 0 ? 4 : 1;
  if (chance(random, 25)) settings.link.max_bulk_bytes = 5'000 * scale;
  if (chance(random, 25)) settings.link.max_control_bytes = 1'500 * scale;
  settings.link.dial_timeout = milliseconds(1'600);
  settings.link.stable_after = milliseconds(2'300);

  settings.node.cluster = settings.host.cluster = ClusterId{7};
  settings.host.max_groups = options.groups;
  choose_protocol(random, settings.node);
  choose_limits(random, settings.node, options);
  // Otherwise a damaged disk must be refused, and the operator replaces it.
  settings.node.health = {.check_interval = seconds(options.damage ? 3 : 0),
                          .max_repairs = options.damage ? 1'000U : 0U};
  settings.host.health = settings.node.health;
  if (options.groups > 0) choose_host(random, settings);
  choose_workload(random, settings, options);
  if (options.placed) choose_placement(random, settings, options);
  if (!options.unequal) return settings;
  if (settings.node.election_timeout == NodeOptions{}.election_timeout && chance(random, 30))
    settings.span = milliseconds(75) - settings.distance;
  settings.node.lease_reads = settings.node.check_quorum && chance(random, 60);
  if (chance(random, 25)) settings.node.request_timeout = seconds(2);
  if (options.placed) return settings;  // A Service takes messages of at least 64 MiB.
  settings.has_unequal_limits = settings.max_padding_bytes > kUsualPadding;
  if (options.groups > 0 && !options.command && !options.back_up_and_restore)
    settings.founding_level = random.below(2);
  return settings;
}

MachineOptions choose_machine_options(const SimSettings& settings, base::Random& random) {
  MachineOptions own{settings.node};
  NodeOptions& node = own.node;
  if (settings.span + settings.distance == SimTime(0) && chance(random, 50)) {
    node.election_timeout = milliseconds(250);
    node.heartbeat_interval = milliseconds(50);
    node.stall_timeout = std::min(node.stall_timeout, 3 * node.election_timeout);
    node.request_timeout = settings.node.request_timeout;
  } else if (chance(random, 30)) {
    node.heartbeat_interval = node.election_timeout / 5;
  } else if (chance(random, 50)) {
    node.heartbeat_interval = milliseconds(50);
  }
  node.pre_vote = node.pre_vote || chance(random, 50);
  node.check_quorum = node.check_quorum || chance(random, 50);
  node.lease_reads = node.lease_reads && chance(random, 85);
  if (chance(random, 20) && settings.founders == 0) node.promote_learners = !node.promote_learners;
  if (settings.has_unequal_limits && chance(random, 25))
    own.max_message_bytes = 6'000 * (1 + std::size_t{random.below(2)});
  return own;
}

std::string SimSettings::describe() const {
  std::ostringstream text;
  text << std::boolalpha << "election timeout " << node.election_timeout.count() << " ms, pre-vote "
       << node.pre_vote << ", check-quorum " << node.check_quorum << ", leases " << node.lease_reads
       << ", priorities " << has_priorities;
  if (host.max_groups > 0)
    text << ", balancing " << host.balance_leaders << ", apply threads " << host.apply_threads
         << ", ample memory " << has_ample_memory();
  if (founders > 0)
    text << ", replicas " << placement.replicas << ", zones " << zones << ", disk bytes "
         << disk_bytes.value_or(0);
  return text.str();
}

}  // namespace raftkit::testing
