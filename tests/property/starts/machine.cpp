#include "property/starts/machine.hpp"

#include <algorithm>
#include <utility>

#include "raftkit/detail/text.hpp"

#include "runtime/group.hpp"
#include "storage/wal/log.hpp"

namespace raftkit::starts {

namespace {

class Words final : public StateMachine {
 public:
  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {
    for (const Command& each : commands)
      words_ += each.payload.view();
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& /*query*/) const override {
    return Bytes::copy_of(words_);
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(words_));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) {
      words_ = content;
      return Result<void>();
    });
  }

 private:
  std::string words_;
};

class Printer final : public LogSink {
 public:
  Printer(World& world, std::string name) : world_(world), name_(std::move(name)) {}

  [[nodiscard]] bool enabled(LogLevel level) const override { return level >= LogLevel::info; }
  void write(const LogRecord& record) override {
    std::string line = format_text("  {}: {}", name_, record.text);
    for (const LogField& each : record.fields)
      line += format_text(" {}={}", each.key, each.value);
    world_.note(line);
  }

 private:
  World& world_;
  std::string name_;
};

}  // namespace

// --- the start

struct Machine::Run {
  explicit Run(World& world)
      : system(world.clock,
               world.local_clock,
               world.random,
               {std::chrono::microseconds(100),
                [](base::Scheduler::Task task) {
                  return milliseconds(task.kind == base::Scheduler::Task::Kind::wake_up ? 0 : 1);
                },
                [this](base::Scheduler::Task) {
                  work();
                  return false;
                }}) {}

  void work() {
    while (!log_work.empty()) {
      for (const auto& each : std::exchange(log_work, {}))
        each();
    }
  }

  testing::SimSystem system;
  testing::SimTap tap;
  std::vector<std::function<void()>> log_work;
  testing::SimTransport* transport = nullptr;  // The engine owns it.
  std::unique_ptr<Instance> member;
  std::unique_ptr<HostInstance> host;
};

class Machine::Port final : public assembly::StartPort {
 public:
  explicit Port(Machine& own) : own_(own), world_(own.world_) {}

  [[nodiscard]] Result<assembly::PeerAnswer> ask(const std::string& asked,
                                                 milliseconds timeout,
                                                 const std::string& /*address*/) override {
    const Machine* callee = world_.reach(own_, asked);
    wait(callee == nullptr ? timeout : milliseconds(1));
    return callee == nullptr ? Errc::peer_unreachable : callee->answer();
  }
  [[nodiscard]] std::vector<std::string> look_up(const std::string& host) override {
    return {host};
  }
  [[nodiscard]] bool has_tunnel() const override { return false; }
  [[nodiscard]] Result<std::vector<assembly::Caller>> listen() override {
    const auto& callers = own_.callers_.emplace();
    world_.await(seconds(2), [&] {
      return std::ranges::contains(callers, false, &assembly::Caller::seeks_founder);
    });
    return std::exchange(own_.callers_, {}).value();
  }
  [[nodiscard]] Time now() const override { return Time(world_.clock.now()); }
  /// A running host searches from inside an event, during which time stands still.
  void wait(milliseconds time) override {
    if (own_.run_->host == nullptr) world_.pass(time);
  }
  [[nodiscard]] std::int64_t unix_seconds() const override {
    return driver::kFirstSecond + now().time_since_epoch() / std::chrono::seconds(1);
  }
  [[nodiscard]] std::uint64_t draw() override { return world_.random.next() | 1U; }

 private:
  Machine& own_;
  World& world_;
};

Machine::Machine(World& world, std::size_t number)
    : name(format_text("m{}", number)),
      url(format_text("http://10.0.0.{}:2380", number)),
      world_(world) {}

Machine::~Machine() {
  kill();
}

template <class Options>
Options Machine::launch_options() {
  Options options;
  options.member = unit;
  options.member.name = name;
  options.member.data_dir = "/data";
  options.member.program_name = "words";
  options.member.listen_peer_urls = config::parse_url_list(url).value();
  options.member.initial_advertise_peer_urls = options.member.listen_peer_urls;
  options.disk = &disk;
  options.control.is_enabled = false;
  if (world_.rules.is_verbose) options.log_sink = std::make_shared<Printer>(world_, name);
  options.state_machine = [](const auto&...) { return std::make_unique<Words>(); };
  options.log = [this](storage::Disk& on, const std::string& directory) {
    return storage::open_wal_log(
        on,
        {.directory = directory, .segment_bytes = 64 << 10, .window_bytes = 16 << 10},
        {.background = [this](auto work) { run_->log_work.push_back(std::move(work)); },
         .draw = [this] { return world_.random.next(); }});
  };
  return options;
}

void Machine::on_call(const std::string& callee, transport::Hello& hello) {
  if (world_.rules.are_those_of_0_8) hello.side = 0;
  last_calls[callee] = world_.clock.now();
  if (Machine* other = world_.reach(*this, callee)) other->overhear(hello);
}

std::unique_ptr<Transport> Machine::make_transport(const base::Heritage& heritage) {
  auto made = std::make_unique<testing::SimTransport>(
      testing::SimTransport::Surroundings{
          .network = world_.network,
          .directory = world_.directory,
          .random = world_.random,
          .marks = world_.marks,
          .link = {},
          .calls_back = true,
          .heritage = world_.rules.are_those_of_0_8 ? base::Heritage() : heritage,
          .on_call = [this](const auto& callee, auto& hello) { on_call(callee, hello); }},
      run_->system.process(),
      run_->tap);
  run_->transport = made.get();
  return made;
}

Result<void> Machine::launch() {
  const assembly::Surroundings around{std::make_shared<Port>(*this),
                                      [this](const auto& own) { return make_transport(own); }};
  const auto executor = testing::executor_of(run_->system);
  if (world_.rules.is_placed) {
    auto options = launch_options<HostLaunchOptions>();
    options.placement = {.groups = world_.groups(), .machine = name};
    return assembly::launch_in(around, executor, std::move(options)).transform([this](auto host) {
      run_->host = std::move(host);
    });
  }
  auto options = launch_options<LaunchOptions>();
  options.tune = [rules = world_.rules](NodeOptions& node) {
    node.await_initial_members = rules.awaits_all_founders && !rules.are_those_of_0_8;
  };
  return assembly::launch_in(around, executor, std::move(options)).transform([this](auto member) {
    run_->member = std::move(member);
  });
}

void Machine::start() {
  if (is_up()) return;
  world_.note("start " + name);
  run_ = std::make_unique<Run>(world_);
  if (const auto launched = launch(); !launched) {
    world_.note(name + " does not start: " + launched.error().message());
    run_->log_work.clear();
    return kill();
  }
  world_.plug_in(identity().node, *this);
  world_.pass(milliseconds(1));
}

void Machine::kill() {
  if (!is_up()) return;
  run_->work();
  run_->system.process().end();
  run_->member.reset();
  run_->host.reset();
  run_->system.clear();
  run_.reset();
  last_calls.clear();
  disk.lose_power(world_.random.next(), testing::Survivors::oldest);
}

void Machine::wipe() {
  kill();
  world_.note("wipe " + name);
  static_cast<void>(disk.remove_tree("/data"));
}

// --- calls

Pending<void> Machine::write(GroupId group, const std::string& word) {
  auto pending = std::make_shared<std::optional<Result<void>>>();
  const auto done = [pending](error_code failed, const ProposeResult&) {
    *pending = failed ? Result<void>(Error(failed)) : Result<void>();
  };
  if (run_->host == nullptr) {
    node().async_propose(Bytes::copy_of(word), done);
  } else {
    placement().calls().propose(
        group, Bytes::copy_of(word), {.retry_for = seconds(2)}, {done, engine().executor()});
  }
  return pending;
}

Pending<Bytes> Machine::read(GroupId group) {
  auto pending = std::make_shared<std::optional<Result<Bytes>>>();
  const auto done = [pending](Result<Bytes> words) { *pending = std::move(words); };
  if (run_->host == nullptr) {
    runtime::Group::of(node()).query({}, {}, done);
  } else {
    placement().calls().query(group, {}, seconds(2), {done, engine().executor()});
  }
  return pending;
}

Result<assembly::PeerAnswer> Machine::answer() const {
  if (!is_up() || (run_->member == nullptr && run_->host == nullptr)) return Errc::peer_unreachable;
  transport::PageContent page{.version_json = {},
                              .cluster = identity().cluster,
                              .membership = run_->tap.membership(),
                              .client_urls_attribute = {},
                              .own_urls = {url},
                              .heritage = run_->transport->heritage()};
  if (run_->host != nullptr) {
    // The placement is installed at the first turn of the host.
    if (runtime::GroupManager::of(run_->host->host()).layer() == nullptr)
      return Errc::peer_unreachable;
    page.host = identity().node;
    page.greeting = placement().greeting().text();
    if (page.membership == nullptr) page.membership = std::make_shared<const Membership>();
  }
  return transport::read_members(transport::answer(transport::members_request(url), page), "");
}

void Machine::overhear(const transport::Hello& hello) {
  if (callers_)
    callers_->push_back({hello.cluster, hello.peer_urls, hello.to, hello.seeks_founder});
}

// --- queries

std::optional<Error> Machine::failure() const {
  return run_->host != nullptr ? run_->host->host().status().failure : node().status().failure;
}

bool Machine::is_empty() {
  return !disk.exists("/data/member/identity");
}

const LocalIdentity& Machine::identity() const {
  return run_->transport->identity();
}

runtime::Engine& Machine::engine() const {
  return run_->host != nullptr ? runtime::GroupManager::of(run_->host->host()).engine()
                               : runtime::Group::of(node()).engine();
}

Node& Machine::node() const {
  return run_->member->node();
}

placement::Placement& Machine::placement() const {
  return dynamic_cast<placement::Placement&>(
      *runtime::GroupManager::of(run_->host->host()).layer());
}

// --- the world

World::World(std::uint64_t seed, const Rules& given) : rules(given), random(seed) {
  for (std::size_t number = 1; number <= kMachines; ++number)
    machines.emplace_back(*this, number);
}

/// A process that ends tells the others, so no machine may be destroyed before all have ended.
World::~World() {
  for (Machine& each : machines)
    each.kill();
}

Machine* World::reach(const Machine& caller, const std::string& url) {
  const auto callee = std::ranges::find(machines, url, &Machine::url);
  return callee == machines.end() || callee->is_cut_off != caller.is_cut_off ? nullptr : &*callee;
}

void World::plug_in(NodeId id, Machine& machine) {
  homes_[id] = &machine;
  network.set_url(id, machine.url);
  cut_where_needed(id);
}

void World::cut_where_needed(NodeId id) {
  for (const auto& [other, home] : homes_) {
    if (home->is_cut_off == homes_.at(id)->is_cut_off) continue;
    network.cut(id, other, 1);
    network.cut(other, id, 1);
  }
}

void World::rewire() {
  network.heal_all();
  for (const auto& [id, home] : homes_)
    cut_where_needed(id);
}

void World::pass(SimTime time) {
  for (const SimTime end = clock.now() + time; clock.run_next(end);) {
  }
}

bool World::await(SimTime limit, const std::function<bool()>& condition) {
  for (const SimTime end = clock.now() + limit; !condition(); pass(milliseconds(20))) {
    if (clock.now() >= end) return false;
  }
  return true;
}

void World::note(const std::string& line) {
  diary += format_text("{:>7} ms  {}\n", clock.now() / milliseconds(1), line);
}

}  // namespace raftkit::starts
