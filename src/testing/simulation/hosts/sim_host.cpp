#include "testing/simulation/hosts/sim_host.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "driver/recovery.hpp"
#include "testing/simulation/endings/sim_images.hpp"
#include "testing/simulation/endings/sim_lasting_faults.hpp"
#include "testing/simulation/placement/sim_placement.hpp"
#include "testing/simulation/sim_clients.hpp"

namespace raftkit::testing {

SimHost::SimHost(SimWorld& world, NodeId id, Site site, Kind kind)
    : world_(world),
      id_(id),
      site_(site),
      kind_(kind),
      is_node_(!world.has_hosts()),
      store_{is_impostor() ? 2000 + world.impostors.size() : 1000 + id.value},
      options_{world.settings.node, 0},
      clock_(world.clock),
      log_(world,
           id,
           world.settings.log,
           {[this](GroupId each) -> SimGroup& { return group(each); },
            [this] { cut_compaction_short(); }}) {
  if (world.options.placed) store_ = StoreId{world.random.next() | 1U};
  if (world.settings.disk_bytes) disk_share = SimDisks::draw_share(world);
}

SimHost::Run::Run(SimHost& host)
    : system(host.world_.clock,
             host.clock_,
             host.world_.random,
             {host.world_.settings.loop_delay,
              [&host](Task task) { return host.begin(task); },
              [&host](Task task) { return host.hangs(task); }}),
      traffic(host.world_, host) {}

Member SimHost::describe(NodeId member) const {
  const NodeId host = member == id_ ? NodeId{0} : id_;
  return {member,
          "n" + to_string(id_),
          {world_.network.url_of(id_)},
          store_,
          {},
          host,
          runs_witnesses()};
}

// --- starting

void SimHost::start() {
  if (kind_ != Kind::duplicate) world_.network.set_power(id_, true);
  run_ = std::make_unique<Run>(*this);
  if (world_.placement != nullptr) world_.placement->judge().excuse_delays();
  if (!world_.is_level_held) is_upgraded = true;
  if (world_.options.unequal) choose_options();
  const bool was_damaged = log_.is_damaged();
  Result<void> started = log_.files().is_open() ? Result<void>() : log_.files().try_open();
  if (started) started = is_node_ ? start_node() : start_host();
  if (started) return world_.marks.hit_if(was_damaged, "damage: of nothing that the start needs");

  end_process();
  if (is_node_) replicas_.front()->abandon();
  require_disk_fault(started.error(), Stage::starting);
  world_.marks.hit_if(world_.images == nullptr, "damage: found at the start");
  for (const auto& [group, replica] : current_)
    replica->release();
  run_.reset();
}

/// A limit is not lowered while an entry might need this member for its commit.
void SimHost::choose_options() {
  const std::size_t before = options_.max_message_bytes;
  options_ = choose_machine_options(world_.settings, world_.random);
  const auto is_settled = [](const auto& each) {
    const SimGroup& group = each.second;
    return group.membership().voters.size() > 2 &&
           std::ranges::all_of(group.replicas, [&](const auto& replica) {
             return group.checks.written_log(replica.first).last() <=
                    group.checks.oracle().last_chosen();
           });
  };
  if (world_.options.command || world_.images != nullptr ||
      !std::ranges::all_of(world_.groups, is_settled))
    options_.max_message_bytes = before == 0 ? MachineOptions{}.max_message_bytes
                                             : std::max(before, options_.max_message_bytes);
  if (before != 0 && before != options_.max_message_bytes) has_changed_limit_ = true;
}

void SimHost::raise_limit() {
  options_.max_message_bytes = MachineOptions{}.max_message_bytes;
  world_.faults_ended = world_.now();
  for (auto& [id, each] : world_.groups)
    each.disturb();
  stop();
}

SimHost::Image SimHost::take_image() const {
  Image image{store_, log_.take_image()};
  image.list = last_list;
  for (const auto& [group, replica] : current_)
    image.states[group] = replica->stored_state();
  return image;
}

void SimHost::restore(const Image& image) {
  store_ = image.store;
  last_list = image.list;
  log_.restore(image.log);
  for (const auto& replica : replicas_) {
    const auto state = image.states.find(replica->group().id);
    replica->stored_state() = state == image.states.end() ? ListMachine::Disk{} : state->second;
  }
}

void SimHost::make_engine(runtime::EngineOptions options) {
  const auto transport = [this](const boost::asio::any_io_executor& /*strand*/) {
    const SimTransport::Surroundings around{world_.network,
                                            world_.directory,
                                            world_.random,
                                            world_.marks,
                                            world_.settings.link,
                                            kind_ != Kind::duplicate,
                                            world_.settings.socket_bytes,
                                            options_.max_message_bytes,
                                            world_.options.placed};
    auto made = std::make_unique<SimTransport>(around, process(), traffic());
    run_->transport = made.get();
    return made;
  };
  const std::shared_ptr<LogStorage> borrowed(std::shared_ptr<void>(), &log_);
  const auto sink =
      world_.options.placed ? std::make_shared<SimLogSink>(world_.options.trace, id_) : nullptr;
  run_->engine = std::make_shared<runtime::Engine>(
      executor_of(run_->system),
      std::move(options),
      runtime::EngineParts{borrowed, transport, sink, run_->metrics, this});
}

Result<void> SimHost::start_node() {
  SimReplica& replica = *(current_[{}] = replicas_.front().get());
  const GroupOptions options = replica.prepare();
  if (auto valid = options.node.validate(); !valid) return valid;
  auto snapshots = log_.files().open_snapshots({});
  if (!snapshots) return snapshots.error();
  StateMachine& machine = replica.state_machine();
  if (options.seed) {  // For a single Node, launch() does this.
    const SnapshotMeta& first = replica.group().first;
    if (const auto installed = options.seed()->install(machine, first); !installed)
      return installed.error();
    if (auto begun = driver::bootstrap_from_seed(
            log_, **snapshots, machine, first, run_->system.unix_seconds());
        !begun)
      return begun;
  }

  make_engine(runtime::engine_options(options.node));
  const auto started =
      runtime::start_alone(run_->engine, options.node, *std::move(snapshots), machine);
  return started ? Result<void>() : started.error();
}

Result<void> SimHost::start_host() {
  auto stores = log_.files().open_group_stores();
  if (!stores) return stores.error();
  HostOptions options = world_.settings.host;
  options.self = describe(id_);
  options.heartbeat_interval = options_.node.heartbeat_interval;
  options.election_timeout = options_.node.election_timeout;

  runtime::EngineOptions engine = runtime::engine_options(options);
  const hub::HubOptions& small = world_.settings.hub;
  engine.hub.epoch = world_.random.next();
  engine.hub.balance_after_timeouts = small.balance_after_timeouts;
  engine.hub.send_window_bytes = small.send_window_bytes;
  engine.hub.requests_per_turn = small.requests_per_turn;
  engine.hub.max_move_bytes = small.max_move_bytes;
  make_engine(std::move(engine));
  run_->manager =
      std::make_shared<runtime::GroupManager>(run_->engine, options, *std::move(stores));
  if (world_.options.owned) run_->owner = std::make_unique<SimOwner>(world_, *this, *run_->manager);
  auto started = run_->manager->start();
  if (started && world_.placement != nullptr)
    run_->placement =
        &placement::Placement::attach(*run_->manager, world_.placement->setup_of(*this));
  return started;
}

// --- ending

void SimHost::stop() {
  if (!is_up() || std::exchange(run_->is_stopping, true)) return;
  if (is_node_) return current_.at({})->stop();
  world_.trace.note("stop", id_);
  const auto end = [this](error_code /*code*/) {
    process().post(SimTime(0), [this] {
      if (world_.placement != nullptr) {
        for (const auto& [id, group] : world_.groups)
          group.clients->require_answers_from(id_);
      }
      crash(SimNetwork::Farewell::close);
    });
  };
  run_->manager->stop({end, executor_of(run_->system)});
}

void SimHost::crash(SimNetwork::Farewell farewell) {
  constexpr std::uint32_t most_changes = 12;  // that a job makes to its files, as a rule
  if (!is_up()) return;
  world_.trace.note("crash", id_);
  if (run_->placement != nullptr && !placement().list()->hosts.empty())
    last_list = placement().list();
  if (kind_ != Kind::duplicate)
    world_.network.set_power(id_, farewell == SimNetwork::Farewell::close);
  transport().set_farewell(farewell);
  world_.marks.hit_if(transport().sends_snapshot(), "crash: snapshot on its way to a follower");
  for (const auto& [group, replica] : current_) {
    world_.marks.hit_if(run_->system.is_busy({Task::Kind::save, group}),
                        "crash: a snapshot being saved");
    world_.marks.hit_if(run_->system.is_busy({Task::Kind::restore, group}),
                        "crash: a snapshot being restored");
  }

  // The jobs that are writing get part of the way. After that, no destructor may tidy up.
  log_.fail_after(world_.random.below(most_changes));
  run_->system.finish_now(
      [](Task task) { return task.kind == Task::Kind::log || task.kind == Task::Kind::save; });
  log_.files().disk().fail_after(0);
  for (const auto& [group, replica] : current_)
    replica->begin_crash();
  end_process();
  for (const auto& [group, replica] : current_)
    replica->release();
  run_.reset();
  if (world_.placement != nullptr) {
    world_.placement->judge().excuse_delays();
    for (const auto& [id, group] : world_.groups)
      group.clients->node_crashed(id_);
  }
  log_.crash();
}

void SimHost::end_process() {
  if (!is_up()) return;
  run_->has_ended = true;
  process().end();
  if (run_->engine != nullptr)
    run_->manager != nullptr ? run_->manager->close() : run_->engine->close();
  run_->system.clear();
}

void SimHost::require_disk_fault(const Error& error, Stage stage) {
  if (world_.images != nullptr && SimImages::is_verdict(error)) return;
  if (world_.marks.excuses(
          stage == Stage::starting && error.message().ends_with(ListMachine::kInjectedFault),
          "excuse: an injected fault ends a start"))
    return;
  const auto is_last_copy = [this](const auto& each) {
    const SimGroup& group = each.second->group();
    const ClusterOracle& oracle = group.checks.oracle();
    return group.is_damaged && std::ranges::all_of(group.members(), [&](const SimReplica* other) {
             // The lost entries may be the only trace of a member that has published nothing.
             return other == each.second || other->is_witness() ||
                    world_.marks.excuses(!oracle.store_at(oracle.last_chosen(), other->id()),
                                         "excuse: a damaged log has lost a newcomer");
           });
  };
  if (error == Errc::corrupt_data && std::ranges::any_of(current_, is_last_copy)) {
    world_.has_lost_last_copy = true;
    return world_.marks.hit("damage: no copy is left");
  }
  // The runtime turns exceptions into errors, also those of the checks.
  constexpr std::string_view thrown = "exception: ";
  const std::string message = error.message();
  if (const auto at = message.find(thrown); at != std::string::npos)
    fail(error == Errc::state_machine_failed ? "state machine: " + message
                                             : message.substr(at + thrown.size()));
  require(log_.is_excused(error),
          stage == Stage::starting ? "recovery: node " : "node ",
          id_,
          stage == Stage::starting ? " cannot start: " : " stopped with an error: ",
          message);

  world_.marks.hit_if(log_.is_failing(), "disk: writes fail, and the node stops");
  faults.is_lost = faults.is_lost || log_.is_damaged();
  world_.faults_ended = world_.now();
  for (auto& [id, each] : world_.groups)
    each.disturb();
}

// --- groups

SimReplica& SimHost::add_replica(SimGroup& group, NodeId member) {
  return *replicas_.emplace_back(std::make_unique<SimReplica>(world_, *this, group, member));
}

SimReplica& SimHost::replica_of(SimGroup& group, NodeId member) {
  const auto found = std::ranges::find_if(replicas_, [&](const auto& each) {
    return &each->group() == &group && each->id() == member;
  });
  return found == replicas_.end() ? add_replica(group, member) : **found;
}

SimReplica* SimHost::find(GroupId group) const {
  const auto found = current_.find(group);
  return found != current_.end() && found->second->is_up() ? found->second : nullptr;
}

void SimHost::replace_current(SimReplica& replica) {
  if (SimReplica* previous = std::exchange(current_[replica.group().id], &replica))
    previous->release();
}

void SimHost::start_group(SimReplica& replica) {
  if (world_.options.owned) return owner().look_after(replica.group());
  SimReplica*& current = current_[replica.group().id];
  if (current != nullptr && current->is_in_use()) return;
  current = &replica;
  const auto done = [this, &replica](const Result<std::shared_ptr<runtime::Group>>& started) {
    if (started) return traffic().deliver_late_message(replica);
    replica.abandon();
    const Error& error = started.error();
    const bool may_retry =
        error == Errc::stopped || error == Errc::already_exists || error == Errc::out_of_space;
    if (!may_retry) require_disk_fault(error, Stage::starting);
    post([&replica] { replica.release(); });
  };
  GroupOptions options = replica.prepare();
  run_->manager->start_group(replica.group().id, std::move(options), replica.state_machine(), done);
}

void SimHost::start_erased(const ReplicaId& replica) {
  GroupOptions options{.node = options_.node};
  options.node.self = describe(replica.member);
  options.node.join = true;
  // SimLog fails the run if the replica gets as far as its first record.
  run_->manager->start_group(
      replica.group, std::move(options), witness_state_machine(), [this](const auto& started) {
        world_.marks.hit_if(!started && started.error() == Errc::removed,
                            "host: erased replica refused");
      });
}

// --- how long work takes, and faults in the middle of it

SimTime SimHost::disk_time() {
  const SimTime timeout = world_.settings.node.election_timeout;
  if (faults.crawling_disk > 0) return between(world_.random, timeout * 3 / 2, timeout * 9 / 5);
  return between(world_.random,
                 microseconds(200),
                 faults.slow_disk > 0 ? faults.slowest_write : milliseconds(3));
}

SimTime SimHost::begin(Task task) {
  switch (task.kind) {
    case Task::Kind::wake_up:
      break;
    case Task::Kind::log:
      return disk_time();
    case Task::Kind::background:
      return disk_time() / 4;
    case Task::Kind::apply:
      return between(world_.random, microseconds(10), world_.settings.apply_delay) +
             (world_.lasting == nullptr ? SimTime(0)
                                        : world_.lasting->time_per_command(task.group) *
                                              static_cast<std::int64_t>(task.commands));
    case Task::Kind::restore: {
      reach(SimMoment::restore);
      const SimTime reading = disk_time();
      return reading + between(world_.random, SimTime(0), world_.settings.restore_delay);
    }
    case Task::Kind::save:
      reach(SimMoment::save);
      return 4 * disk_time();
  }
  return SimTime(0);
}

bool SimHost::hangs(Task task) const {
  if (task.kind == Task::Kind::log) return faults.hung_disk > 0;
  if (!task.is_of(task.group)) return false;
  const SimReplica::Faults& its = current_.at(task.group)->faults;
  return its.blocked > 0 || (task.kind == Task::Kind::restore && its.stuck_restores > 0);
}

void SimHost::reach(SimMoment moment) {
  auto trap = run_->traps.extract(moment);
  if (!trap.empty())
    process().post(between(world_.random, SimTime(0), disk_time()), std::move(trap.mapped()));
}

void SimHost::cut_compaction_short() {
  constexpr std::uint32_t most_changes = 10;  // that a compaction makes, as a rule
  auto trap = run_->traps.extract(SimMoment::compacting);
  if (trap.empty()) return;
  log_.fail_after(world_.random.below(most_changes));
  process().post(SimTime(0), std::move(trap.mapped()));
}

// --- what the engine reports

void SimHost::before_tick() {
  for (const auto& [group, replica] : current_) {
    if (replica->is_up() && !is_node_ && !is_impostor()) replica->check_sleep(run_->last_tick);
  }
  run_->last_tick = world_.now();
}

void SimHost::after_turn(std::size_t awake_before) {
  const hub::Hub& hub = engine().hub();
  // One group may wake on each tick, however many are awake.
  world_.expect(hub.awake_groups() <= std::max(awake_before + 1, world_.settings.host.max_waking),
                "waking: host ",
                id_,
                " wakes more groups from its queue than max_waking allows");
  if (!hub.failure() || run_->is_stopping) return;
  require_disk_fault(*hub.failure(), Stage::running);
  stop();
}

void SimHost::on_maintenance(const hub::LogMaintenance& maintenance) {
  // The last maintenance has made the survey on which this one is based.
  require(maintenance.move.empty() || !run_->was_full,
          "moves: host ",
          id_,
          " moves entries although its disk is full");
  run_->was_full = engine().hub().status().log_full;
  if (!maintenance.move.empty()) reach(SimMoment::move);
  if (!maintenance.begin.empty()) reach(SimMoment::begin);
  if (!maintenance.erase.empty()) reach(SimMoment::erase);
  for (const ReplicaId& replica : maintenance.erase) {
    if (world_.options.owned) owner().check_erasure(replica);
  }
}

void SimHost::on_event(const hub::HostEvent& event) {
  using Event = hub::HostEvent::Kind;
  world_.trace.note("host event", id_, static_cast<std::uint64_t>(event.kind), event.peer.value);
  if (event.kind == Event::log_has_room) run_->was_full = false;
  world_.marks.hit_if(event.kind == Event::log_has_room, "disk: full, and has room again");
  world_.marks.hit_if(event.kind == Event::log_held, "host: log is held");
  world_.marks.hit_if(event.kind == Event::disk_hung, "host: disk is hung");
  world_.marks.hit_if(event.kind == Event::peer_silent, "host: another one is silent");
}

}  // namespace raftkit::testing
