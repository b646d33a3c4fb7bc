#include "support/virtual_cluster.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include "raftkit/service.hpp"

#include "support/machines.hpp"

namespace raftkit::test {

namespace {

using Task = base::Scheduler::Task;

class CountingMachine final : public CounterMachine {
 public:
  [[nodiscard]] CommandVersions command_versions() const override {
    return {.newest = 1, .of = [](const auto&) { return 0U; }};
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override {
    if (!query.empty()) return Error(Errc::invalid_argument, "ask nothing");
    return Bytes::copy_of(std::to_string(count));
  }
};

template <class T>
Pending<T> make_pending() {
  return std::make_shared<std::optional<Result<T>>>();
}

/// Returns a handler for either form of completion.
template <class T>
auto filling(const Pending<T>& pending) {
  return [pending]<class First, class... Value>(First first, Value... value) {
    if constexpr (std::is_same_v<First, error_code>) {
      *pending = first ? Result<T>(Error(first)) : Result<T>(std::move(value)...);
    } else {
      *pending = std::move(first);
    }
  };
}

}  // namespace

/// A SimSystem to which other threads may post too. Thread-safe.
class SharedSystem final : public runtime::SimulatedSystem {
 public:
  explicit SharedSystem(testing::SimSystem& inner) : inner_(inner) {}

  void run(Task task, testing::SimAction job) override {
    on_own_thread(
        [this, task, job = std::move(job)]() mutable { inner_.run(task, std::move(job)); });
  }
  void join(GroupId group) override { inner_.join(group); }
  void post(testing::SimAction handler) override {
    on_own_thread(
        [this, handler = std::move(handler)]() mutable { inner_.post(std::move(handler)); });
  }
  void post_at(SimTime time, testing::SimAction handler) override {
    on_own_thread([this, time, handler = std::move(handler)]() mutable {
      inner_.post_at(time, std::move(handler));
    });
  }
  [[nodiscard]] SimTime now() const override {
    return std::this_thread::get_id() == own_ ? inner_.now() : shown_time_.load();
  }
  [[nodiscard]] std::uint64_t draw_number() override {
    return std::this_thread::get_id() == own_ ? inner_.draw_number() : ++outside_numbers_;
  }

  void take_outside_work() {
    shown_time_ = inner_.now();
    std::unique_lock lock(mutex_);
    std::vector<testing::SimAction> taken = std::exchange(outside_work_, {});
    lock.unlock();
    for (testing::SimAction& each : taken)
      each();
  }

 private:
  void on_own_thread(testing::SimAction action) {
    if (std::this_thread::get_id() == own_) return action();
    const std::lock_guard lock(mutex_);
    outside_work_.push_back(std::move(action));
  }

  testing::SimSystem& inner_;
  const std::thread::id own_ = std::this_thread::get_id();
  std::atomic<SimTime> shown_time_;
  std::atomic<std::uint64_t> outside_numbers_ = 1'000;
  std::mutex mutex_;  // guards the work that other threads have posted
  std::vector<testing::SimAction> outside_work_;
};

// --- the process

struct VirtualHost::Run {
  struct Tap final : testing::SimTap {
    explicit Tap(const Troubles& its) : troubles(its) {}
    [[nodiscard]] SimTime snapshot_time() override { return troubles.snapshot_time; }

    const Troubles& troubles;
  };

  explicit Run(VirtualHost& host)
      : system(host.cluster_.clock_,
               host.cluster_.local_clock_,
               host.cluster_.random_,
               {std::chrono::microseconds(100),
                [&host](Task task) {
                  if (task.kind == Task::Kind::wake_up) return SimTime(0);
                  if (task.kind != Task::Kind::apply) return host.troubles.write_time;
                  return milliseconds(1) +
                         host.troubles.command_time * static_cast<std::int64_t>(task.commands);
                },
                [&host](Task task) {
                  host.files_->work();
                  return task.is_of(task.group) && task.group != kHostListGroup &&
                         host.troubles.is_stuck;
                }}),
        tap(host.troubles) {}

  testing::SimSystem system;
  SharedSystem shared{system};
  Tap tap;
  testing::SimTransport* transport = nullptr;  // The engine owns it.
  std::shared_ptr<runtime::GroupManager> manager;
  placement::Placement* placement = nullptr;  // The manager owns it.
};

VirtualHost::VirtualHost(VirtualCluster& cluster, NodeId id) : cluster_(cluster), id_(id) {
  wipe();
}

VirtualHost::~VirtualHost() {
  kill();
}

Member VirtualHost::self() const {
  return {id_, "host" + std::to_string(id_.value - 1), {cluster_.network_.url_of(id_)}, store_};
}

void VirtualHost::move_to(std::string url) {
  cluster_.network_.set_url(id_, std::move(url));
}

std::vector<std::string> VirtualHost::urls_of(const VirtualHost& other) const {
  return run_->transport->address_of(other.id()).peer_urls;
}

placement::Setup VirtualHost::make_setup() {
  placement::Setup setup{cluster_.placement.value(), {}};
  if (id_.value <= cluster_.founders_) {
    setup.founding_hosts = cluster_.founders();
  } else {
    for (const Member& each : cluster_.founders())
      setup.contacts.push_back({each.id, each.peer_urls});
  }
  setup.set_aside = [this](runtime::Group& group, auto done) {
    if (!troubles.can_set_aside) return done(Errc::io_error);
    set_aside.push_back(group.id());
    done(std::string("aside"));
  };
  setup.measure = [this](const std::vector<GroupId>& groups) {
    measured.insert(measured.end(), groups.begin(), groups.end());
    return placement::DiskSpace{is_full_ ? 0 : std::uint64_t{1} << 40,
                                0,
                                1 << 20,
                                std::vector<std::uint64_t>(groups.size(), 1'000)};
  };
  setup.balances_leaders = !cluster_.host_options.rank;
  setup.kernel = kernel;
  setup.service = setup.proven = service;
  setup.given_token = given_token;
  setup.held_level = stored_ceiling_;
  setup.store_held_level = [this](std::optional<std::uint32_t> level) {
    stored_ceiling_ = level;
    return Result<void>();
  };
  setup.accepted_range = accepted_range;
  setup.store_range = [this](const placement::GroupRange& range) {
    accepted_range = range;
    return Result<void>();
  };
  return setup;
}

VirtualHost& VirtualHost::start() {
  REQUIRE_FALSE(is_up());
  if (!files_->is_open()) must(files_->try_open());
  run_ = std::make_unique<Run>(*this);
  HostOptions options = cluster_.host_options;
  options.self = self();
  HostParts parts;
  parts.state_machine =
      [&cluster = cluster_, make = cluster_.machine, has_sessions = cluster_.has_sessions](
          GroupId, bool) -> Result<std::unique_ptr<StateMachine>> {
    if (!has_sessions) return make();
    return SessionStateMachine::create(
        make(), std::make_shared<ClusterClock>([&cluster] {
          return static_cast<std::uint64_t>(cluster.now() / milliseconds(1)) +
                 cluster.skipped_milliseconds;
        }));
  };
  parts.tune_group = [tune = cluster_.tune](GroupId, NodeOptions& node) { tune(node); };
  if (cluster_.placement) {  // as launch_host() does
    options.balance_leaders = options.balance_leaders && options.rank;
    options.restart_pause = placement::kRestartPause;
    placement::Placement::prepare(parts);
  }

  runtime::EngineOptions engine_options = runtime::engine_options(options);
  engine_options.hub.epoch = cluster_.random_.next();
  const auto transport = [this](const boost::asio::any_io_executor&) {
    auto made = std::make_unique<testing::SimTransport>(
        testing::SimTransport::Surroundings{.network = cluster_.network_,
                                            .directory = cluster_.directory_,
                                            .random = cluster_.random_,
                                            .marks = cluster_.marks_,
                                            .link = {},
                                            .calls_back = true},
        run_->system.process(),
        run_->tap);
    run_->transport = made.get();
    return made;
  };
  const std::shared_ptr<LogStorage> borrowed(std::shared_ptr<void>(), &files_->log());
  auto engine =
      std::make_shared<runtime::Engine>(testing::executor_of(run_->shared),
                                        std::move(engine_options),
                                        runtime::EngineParts{borrowed, transport, log, nullptr});
  run_->manager = std::make_shared<runtime::GroupManager>(
      std::move(engine), options, must(files_->open_group_stores()));
  run_->manager->own_replicas(parts);
  must(run_->manager->start());
  if (cluster_.placement) run_->placement = &placement::Placement::attach(manager(), make_setup());
  return *this;
}

void VirtualHost::stop() {
  const auto stopped = make_pending<void>();
  manager().stop({filling(stopped), manager().executor()});
  static_cast<void>(cluster_.get(stopped));
  cluster_.pass(milliseconds(1));
  kill();
}

void VirtualHost::kill() {
  if (!is_up()) return;
  if (run_->transport != nullptr)
    run_->transport->set_farewell(testing::SimNetwork::Farewell::close);
  run_->system.process().end();
  if (run_->manager != nullptr) run_->manager->close();
  run_->system.clear();
  run_.reset();
  files_->lose_power(cluster_.random_);
}

void VirtualHost::wipe() {
  accepted_range.reset();
  stored_ceiling_.reset();
  store_ = StoreId{cluster_.random_.next() | 1U};
  files_ = std::make_unique<testing::SimFiles>(testing::SimLogKind::wal);
}

void VirtualHost::restore(const Image& image) {
  store_ = image.store;
  files_ = std::make_unique<testing::SimFiles>(testing::SimLogKind::wal, image.files);
}

void VirtualHost::fill_disk() {
  is_full_ = true;
  set_disk_room(4 << 20);
}

void VirtualHost::set_disk_room(std::uint64_t bytes) {
  files_->disk().set_capacity(std::uint64_t{1} << 40);
  const std::uint64_t used = (std::uint64_t{1} << 40) - must(files_->disk().free_bytes(""));
  files_->disk().set_capacity(used + bytes);
}

void VirtualHost::take_outside_work() {
  if (is_up()) run_->shared.take_outside_work();
}

// --- calls

Pending<ProposeResult> VirtualHost::begin_proposal(GroupId group, const Bytes& command) const {
  auto pending = make_pending<ProposeResult>();
  if (is_placed()) {
    placement().calls().propose(
        group, command, ServiceOptions().sessions, {filling(pending), manager().executor()});
  } else if (const auto own = replica(group)) {
    const auto unwrap = [pending](error_code failed, ProposeResult result) {
      if (!failed) result.result = must(decode_session_answer(result.result)).response;
      filling(pending)(failed, std::move(result));
    };
    own->propose(must(encode_plain_command(command, 0)), {unwrap, manager().executor()});
  } else {
    *pending = Errc::stopped;
  }
  return pending;
}

Result<ProposeResult> VirtualHost::propose(GroupId group, std::string_view command) {
  return cluster_.get(begin_proposal(group, Bytes::copy_of(command)));
}

std::string VirtualHost::ask(GroupId group, std::string_view command) {
  return std::string(must(propose(group, command)).result.view());
}

Result<std::string> VirtualHost::query(GroupId group, std::string_view question) {
  const auto pending = make_pending<Bytes>();
  if (is_placed()) {
    placement().calls().query(group,
                              Bytes::copy_of(question),
                              SessionClientOptions().retry_for,
                              {filling(pending), manager().executor()});
  } else {
    replica(group)->query(Bytes::copy_of(question), {}, filling(pending));
  }
  const Result<Bytes> answer = cluster_.get(pending);
  return answer ? Result<std::string>(std::string(answer->view())) : answer.error();
}

Pending<Bytes> VirtualHost::begin_watch(GroupId group,
                                        std::string_view question,
                                        std::string_view known,
                                        Flag* is_unchanged) const {
  auto pending = make_pending<Bytes>();
  runtime::WatchCall call{group,
                          Bytes::copy_of(question),
                          Bytes::copy_of(known),
                          {filling(pending), manager().executor()}};
  if (is_unchanged != nullptr) *is_unchanged = call.is_unchanged;
  is_placed() ? placement().watch(std::move(call), SessionClientOptions().retry_for)
              : replica(group)->watches().watch(std::move(call));
  return pending;
}

Result<void> VirtualHost::start_replica(GroupId group, ReplicaOptions options) {
  const auto pending = make_pending<void>();
  manager().order(group, {std::move(options), {filling(pending), manager().executor()}});
  return cluster_.get(pending);
}

Result<void> VirtualHost::erase_replica(GroupId group) {
  const auto pending = make_pending<void>();
  manager().order(group, {{}, {filling(pending), manager().executor()}});
  return cluster_.get(pending);
}

void VirtualHost::take_leadership(GroupId group) {
  cluster_.await([&] {
    const NodeId own = replica(group)->replica().member();
    cluster_.leader_of(group).replica(group)->ask(
        [own](driver::Driver& leader) { leader.transfer_leadership(own, {}); });
    cluster_.pass(milliseconds(200));
    return leads(group);
  });
}

Result<ProposeResult> VirtualHost::forward(GroupId group, const SessionRequest& request) {
  const auto pending = make_pending<ProposeResult>();
  placement().calls().forward(
      group, request, SessionClientOptions().retry_for, {filling(pending), manager().executor()});
  return cluster_.get(pending);
}

Result<void> VirtualHost::change(const placement::ListChange& change) {
  const auto pending = make_pending<void>();
  placement().change(change, {filling(pending), manager().executor()});
  return cluster_.get(pending);
}

std::vector<NodeId> VirtualHost::locate(GroupId group) {
  const auto pending = make_pending<std::vector<Member>>();
  placement().locate(group, {filling(pending), manager().executor()});
  std::vector<NodeId> hosts;
  if (const auto found = cluster_.get(pending))
    std::ranges::transform(*found, std::back_inserter(hosts), &Member::id);
  return hosts;
}

// --- queries

ClusterStatus::Host VirtualHost::listed() const {
  for (const ClusterStatus::Host& each : status().hosts) {
    if (each.member.id == id_) return each;
  }
  return {};
}

bool VirtualHost::says(std::string_view words) const {
  return std::ranges::any_of(status().waiting, [words](const std::string& each) {
    return each.find(words) != std::string::npos;
  });
}

std::vector<GroupId> VirtualHost::stored_groups() const {
  std::vector<GroupId> groups = manager().stored_groups();
  std::erase(groups, kHostListGroup);
  return groups;
}

std::shared_ptr<runtime::Group> VirtualHost::replica(GroupId group) const {
  const auto found = is_up() ? manager().engine().find(group) : nullptr;
  return found != nullptr && found->replica().driver().takes_requests() ? found : nullptr;
}

bool VirtualHost::leads(GroupId group) const {
  return replica(group) != nullptr && replica(group)->replica().driver().leads();
}

runtime::GroupManager& VirtualHost::manager() const {
  return *run_->manager;
}

placement::Placement& VirtualHost::placement() const {
  return *run_->placement;
}

bool VirtualHost::is_placed() const {
  return run_->placement != nullptr;
}

// --- the cluster

VirtualCluster::VirtualCluster(std::size_t founders, std::uint64_t groups)
    : placement(PlacementOptions{.groups = groups}),
      machine([] { return std::make_unique<CountingMachine>(); }),
      founders_(founders) {
  host_options.cluster = ClusterId{7};
}

/// A host that ends tells the others, so none may be destroyed before all have ended.
VirtualCluster::~VirtualCluster() {
  for (VirtualHost& each : hosts_)
    each.kill();
}

VirtualHost& VirtualCluster::operator[](std::size_t number) {
  while (hosts_.size() <= number)
    hosts_.emplace_back(*this, NodeId{hosts_.size() + 1});
  return hosts_[number];
}

std::vector<Member> VirtualCluster::founders() {
  std::vector<Member> members;
  for (std::size_t each = 0; each < founders_; ++each) {
    const Member self = (*this)[each].self();
    members.push_back({self.id, self.name, self.peer_urls});
  }
  return members;
}

void VirtualCluster::found(std::string_view command) {
  for (std::size_t each = 0; each < founders_; ++each) {
    VirtualHost& host = (*this)[each].start();
    if (!placement) must(host.start_replica({}, {founders()}));
  }
  settle();
  for (GroupId group; group.value < (placement ? placement->groups : 1); ++group.value) {
    leader_of(group);
    if (!command.empty()) hosts_.front().ask(group, command);
  }
}

void VirtualCluster::settle() {
  pass(3 * kElectionTimeout);
  await([this] {
    return std::ranges::all_of(hosts_, [](const VirtualHost& each) {
      return !each.is_up() || !each.is_placed() ||
             (each.status().waiting.empty() && each.status().moves.empty());
    });
  });
}

VirtualHost& VirtualCluster::leader_of(GroupId group) {
  const auto leads = [group](const VirtualHost& each) { return each.leads(group); };
  await([&] { return std::ranges::count_if(hosts_, leads) == 1; });
  return *std::ranges::find_if(hosts_, leads);
}

void VirtualCluster::pass(SimTime time) {
  for (const SimTime end = now() + time; clock_.run_next(end);) {
  }
}

void VirtualCluster::await(const std::function<bool()>& condition) {
  for (const SimTime end = now() + kPatience; !condition(); pass(milliseconds(20))) {
    if (now() < end) continue;
    std::string reasons;
    for (const VirtualHost& each : hosts_) {
      if (!each.is_up() || !each.is_placed()) continue;
      for (const std::string& reason : each.status().waiting)
        reasons += "\n" + each.self().name + ": " + reason;
    }
    FAIL("the condition did not become true" + reasons);
  }
}

void VirtualCluster::await_event(const std::function<bool()>& condition) {
  for (const SimTime end = now() + kPatience; !condition();) {
    if (!clock_.run_next(end)) FAIL("the event did not happen");
  }
}

void VirtualCluster::run_outside(const std::function<void()>& work) {
  auto done = std::async(std::launch::async, work);
  while (done.wait_for(std::chrono::microseconds(200)) != std::future_status::ready) {
    for (VirtualHost& each : hosts_)
      each.take_outside_work();
    pass(milliseconds(10));
  }
  for (VirtualHost& each : hosts_)
    each.take_outside_work();
  done.get();
}

void VirtualCluster::cut_off(const VirtualHost& host) {
  for (const VirtualHost& other : hosts_) {
    network_.cut(host.id(), other.id(), 1);
    network_.cut(other.id(), host.id(), 1);
  }
}

}  // namespace raftkit::test
