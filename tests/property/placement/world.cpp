#include "property/placement/world.hpp"

#include <iostream>

#include "storage/wal/log.hpp"

namespace raftkit::testing::placed {

namespace {

/// Answers each command and query with the number of commands so far.
class Counter final : public StateMachine {
 public:
  Counter(World& world, GroupId group) : world_(world), group_(group) {}

  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    for (std::size_t at = 0; at < commands.size(); ++at) {
      world_.on_applied(group_, count_++, std::string(commands[at].payload.view()));
      results[at] = text();
    }
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& /*query*/) const override { return text(); }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, text());
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) {
      count_ = std::stoull(content);
      return Result<void>();
    });
  }

 private:
  [[nodiscard]] Bytes text() const { return Bytes::copy_of(std::to_string(count_)); }

  World& world_;
  GroupId group_;
  std::uint64_t count_ = 0;
};

Member member_of(NodeId host) {
  return {host, "h" + to_string(host), {SimTransport::url_of(host)}, StoreId{host.value}};
}

}  // namespace

// --- a machine

Machine::Run::Run(World& world)
    : clock(world.clock),
      system(world.clock,
             clock,
             world.random,
             {microseconds(200),
              [&world](auto) { return between(world.random, microseconds(100), milliseconds(2)); },
              [](auto) { return false; }}) {}

HostParts Machine::factories() {
  HostParts parts;
  parts.state_machine = [this](GroupId group, bool) -> Result<std::unique_ptr<StateMachine>> {
    if (is_failing) return Errc::io_error;
    auto counter = std::make_unique<Counter>(world_, group);
    if (!world_.has_sessions) return counter;
    const auto time = [this] {
      return static_cast<std::uint64_t>(world_.clock.now() / milliseconds(1));
    };
    return SessionStateMachine::create(std::move(counter), std::make_shared<ClusterClock>(time))
        .value();
  };
  parts.tune_group = [this](GroupId, NodeOptions& node) { node.seed = world_.random.next(); };
  placement::Placement::prepare(parts);
  return parts;
}

void Machine::start() {
  world_.note("start of h" + to_string(id) + " in " + zone);
  run_ = std::make_unique<Run>(world_);
  world_.network.set_power(id, true);
  const HostOptions options{.cluster = ClusterId{1},
                            .self = member_of(id),
                            .heartbeat_interval = milliseconds(200),
                            .balance_leaders = false,
                            .restart_pause = placement::kRestartPause};
  runtime::EngineOptions settings = runtime::engine_options(options);
  settings.hub.epoch = world_.random.next();
  const auto transport = [this](const auto& /*strand*/) {
    auto made = std::make_unique<SimTransport>(
        SimTransport::Surroundings{
            world_.network, world_.directory, world_.random, world_.marks, {}},
        run_->system.process(),
        run_->tap);
    run_->transport = made.get();
    return made;
  };
  storage::WalLogOptions log;
  log.directory = "/wal";
  log.segment_bytes = 64 << 10;
  const storage::WalInternals without_thread{[](const auto& work) { work(); },
                                             [this] { return world_.random.next(); }};
  const std::shared_ptr<LogSink> sink(std::shared_ptr<void>(), static_cast<LogSink*>(this));
  const auto engine = std::make_shared<runtime::Engine>(
      run_->system.executor(),
      settings,
      runtime::EngineParts{storage::open_wal_log(disk, log, without_thread).value(),
                           transport,
                           sink,
                           nullptr,
                           &run_->system});
  run_->manager = std::make_shared<runtime::GroupManager>(
      engine, options, storage::open_file_group_stores(disk, "/groups").value());
  run_->manager->own_replicas(factories());
  require(run_->manager->start().has_value(), "start: host ", id, " does not start");

  placement::Setup setup{world_.options, {}};
  (world_.are_zones_machines ? setup.options.machine : setup.options.zone) = zone;
  for (const auto& [each, machine] : world_.machines) {
    if (contact == NodeId{0} && machine->contact == NodeId{0})
      setup.founding_hosts.push_back(member_of(each));
  }
  if (contact != NodeId{0}) setup.contacts = {{contact, member_of(contact).peer_urls}};
  run_->layer = &placement::Placement::attach(*run_->manager, setup);
}

void Machine::crash() {
  if (!is_up()) return;
  world_.note("crash of h" + to_string(id));
  const bool has_power = chance(world_.random, 50);
  world_.network.set_power(id, has_power);
  run_->transport->set_farewell(has_power ? SimNetwork::Farewell::close
                                          : SimNetwork::Farewell::silent);
  end_process();
  disk.lose_power(world_.random.next(), has_power ? Survivors::all : Survivors::oldest);
}

void Machine::end_process() {
  if (!is_up()) return;
  disk.fail_after(0);
  run_->system.process().end();
  run_->manager->close();
  run_->system.clear();
  run_.reset();
}

bool Machine::enabled(LogLevel level) const {
  return world_.is_verbose && level > LogLevel::debug;
}

void Machine::write(const LogRecord& record) {
  std::string line = "  h" + to_string(id) + " " + std::string(record.event);
  for (const LogField& field : record.fields)
    line += " " + std::string(field.key) + "=" + field.value;
  world_.note(line);
}

// --- the world

Machine& World::add(const std::string& zone) {
  const NodeId id{machines.size() + 1};
  auto machine = std::make_unique<Machine>(*this, id, zone);
  if (!active().empty()) machine->contact = active().front()->id;
  return *(machines[id] = std::move(machine));
}

std::vector<Machine*> World::running() const {
  std::vector<Machine*> found;
  for (const auto& [id, machine] : machines) {
    if (machine->is_up()) found.push_back(machine.get());
  }
  return found;
}

std::vector<Machine*> World::active() const {
  std::vector<Machine*> found = running();
  std::erase_if(found, [](const Machine* each) { return each->is_retired; });
  return found;
}

void World::note(const std::string& text) const {
  if (is_verbose) std::cout << clock.now() / milliseconds(1) << " ms " << text << '\n';
}

void World::run_for(SimTime time) {
  for (const SimTime end = clock.now() + time; clock.now() < end; observe()) {
    const SimTime step = std::min(end, clock.now() + milliseconds(200));
    while (clock.run_next(step)) {
    }
    require(failure_.empty(), failure_);
  }
}

void World::observe() {
  for (const Machine* machine : running()) {
    for (const auto& group : machine->host().engine().groups()) {
      const driver::Driver& own = group->replica().driver();
      Seen& seen = groups[group->id()];
      if (!own.leads() || !own.has_dispatched_this_term() || own.term() < seen.term) continue;
      const Membership& members = *own.membership();
      require(members.voters.size() >= std::min<std::size_t>(seen.voters.size(), 3),
              "caution: group ",
              group->id().value,
              " has lost a voter");
      seen.term = own.term();
      seen.leader = machine->id;
      seen.has_learner = !members.learners.empty();
      seen.voters.clear();
      for (const Member& member : members.members) {
        replicas.emplace(group->id(), member.id);
        if (std::ranges::count(members.voters, member.id) > 0) seen.voters.insert(member.host_id());
      }
    }
  }
  const auto learners =
      std::ranges::count_if(groups, [](const auto& each) { return each.second.has_learner; });
  most_learners = std::max(most_learners, static_cast<std::size_t>(learners));
}

void World::await(const std::string& what, const std::function<bool()>& holds, SimTime limit) {
  for (const SimTime end = clock.now() + limit; !holds(); run_for(milliseconds(200))) {
    if (clock.now() < end) continue;
    std::set<std::string> reasons;
    for (const Machine* each : running()) {
      const ClusterStatus status = each->layer().status();
      reasons.insert(status.waiting.begin(), status.waiting.end());
      reasons.insert(std::to_string(status.moves.size()) + " moves");
    }
    std::string text = "progress: " + what + " takes too long";
    for (const std::string& reason : reasons)
      text += "; " + reason;
    fail(text);
  }
}

void World::settle() {
  SimTime busy_at = clock.now();
  await("the placement", [&] {
    for (const Machine* each : running()) {
      const ClusterStatus status = each->layer().status();
      if (!status.waiting.empty() || !status.moves.empty()) busy_at = clock.now();
    }
    return clock.now() >= busy_at + seconds(4);
  });
}

void World::change(const placement::ListChange& change) {
  const auto outcome = std::make_shared<std::optional<bool>>(false);
  await("a change of the list", [&] {
    if (outcome->value_or(true)) return outcome->has_value();
    outcome->reset();
    placement::Placement& layer = any_of(active()).layer();
    layer.change(
        change,
        {[outcome](const Result<void>& done) { *outcome = done.has_value(); }, layer.executor()});
    return false;
  });
}

// --- clients

void World::on_applied(GroupId group, std::uint64_t position, const std::string& command) {
  std::vector<std::string>& commands = groups[group].commands;
  if (position == commands.size()) {
    commands.push_back(command);
    if (!applied_.insert(command).second) failure_ = "once: " + command + " is applied twice";
  }
  if (commands.at(position) != command)
    failure_ = "loss: " + command + " replaces " + commands.at(position);
  if (refused_.contains(command))
    failure_ = "retries: " + command + " is applied after its refusal";
}

void World::call(Machine& through,
                 GroupId group,
                 bool is_query,
                 const std::function<void(bool)>& done) {
  const std::string command = "command " + std::to_string(++calls_);
  const auto check = [=, this, before = groups[group].acknowledged](const Bytes& answer) {
    const std::uint64_t count = std::stoull(std::string(answer.view()));
    require(count >= before, "loss: ", command, " does not see an acknowledged one");
    require(is_query || groups[group].commands.at(count - 1) == command,
            "once: ",
            command,
            " gets another one's answer");
    groups[group].acknowledged = std::max(groups[group].acknowledged, count);
  };
  placement::Placement& layer = through.layer();
  const auto on_seen = [=](const Result<Bytes>& seen) {
    if (seen) check(*seen);
    done(seen.has_value());
  };
  const auto on_done = [=, this](error_code failed, const ProposeResult& result) {
    if (failed)
      note(command + " in group " + std::to_string(group.value) + ": " + failed.message());
    if (failed && failed != Errc::commit_unknown) refused_.insert(command);
    require(!refused_.contains(command) || !applied_.contains(command),
            "retries: ",
            command,
            " is applied and refused");
    failed ? done(false) : on_seen(result.result);
  };
  is_query ? layer.query(group, {}, seconds(30), {on_seen, layer.executor()})
           : layer.propose(group, Bytes::copy_of(command), {}, {on_done, layer.executor()});
}

void World::require_service(const std::vector<Machine*>& through) {
  const auto open = std::make_shared<char>();
  for (Machine* machine : through) {
    for (GroupId group; group.value < options.groups; ++group.value) {
      // Without sessions, an election may leave a command's outcome unknown.
      call(*machine,
           group,
           !has_sessions || chance(random, 50),
           [open, group, id = machine->id](bool is_served) {
             require(is_served, "service: host ", id, " does not serve group ", group.value);
           });
    }
  }
  await("a call", [&] { return open.use_count() == 1; });
}

}  // namespace raftkit::testing::placed
