// A Service that runs a host.
#include "unit/service/services.hpp"

namespace raftkit::test::hosted {

void found(Service& host, std::uint64_t group) {
  must(host.start_replica(GroupId{group}, {host.founding_hosts()}));
}

void stop_replica(const Service& host, std::uint64_t group) {
  must(host.replica(GroupId{group}).stop());
}

/// Tells a callback which of its functions is running.
class Announcing final : public CounterMachine {
 public:
  explicit Announcing(std::function<void(std::string_view)> tell) : tell_(std::move(tell)) {
    tell_("factory");
  }
  Announcing(const Announcing&) = delete;
  Announcing(Announcing&&) = delete;
  Announcing& operator=(const Announcing&) = delete;
  Announcing& operator=(Announcing&&) = delete;
  ~Announcing() override { tell_("destructor"); }

  Result<Index> applied_index() override {
    tell_("applied_index");
    return CounterMachine::applied_index();
  }

 private:
  std::function<void(std::string_view)> tell_;
};

TEST_CASE("While one group's code blocks, another group starts, saves a snapshot and restarts") {
  const std::string blocking = GENERATE("factory", "applied_index", "destructor");
  CAPTURE(blocking);
  Barrier barrier;
  std::atomic<bool> has_returned = false;
  Services services(1);
  HostLaunchOptions options = services.host(0);
  options.state_machine = [&](GroupId group, const auto&) {
    return std::make_unique<Announcing>([&, group](std::string_view function) {
      if (group != GroupId{1} || function != blocking) return;
      barrier.pass();
      has_returned = true;
    });
  };
  Service& host = services.start(0, options);
  host.start_replica(GroupId{1}, {host.founding_hosts()}, [](const Result<void>&) {});
  if (blocking == "destructor") {
    found(host, 1);
    stop_replica(host, 1);
  }
  barrier.await_arrival();

  for (const char* count : {"1", "2"}) {
    found(host, 2);
    CHECK(ask(host.replica(GroupId{2}), "a") == count);
    must(host.replica(GroupId{2}).snapshot());
    stop_replica(host, 2);
  }

  CHECK_FALSE(has_returned);
  barrier.open();
}

TEST_CASE("A Replica and its session go on after the host has restarted the replica") {
  Services services(1);
  Service& host = services.start(0, services.host(0));
  const Replica replica = host.replica(GroupId{1});
  CHECK(error_of(replica.status()) == Errc::stopped);

  for (const char* count : {"1", "2"}) {
    found(host, 1);
    CHECK(ask(replica, "a") == count);
    stop_replica(host, 1);
  }
}

TEST_CASE("A host starts a failed replica again, and shows the failure meanwhile") {
  const Errc cause = GENERATE(Errc::io_error, Errc::invalid_option);
  std::atomic<int> attempts = 0;
  std::atomic<bool> is_broken = false;
  Services services(1);
  HostLaunchOptions options = services.host(0);
  options.tune = [](HostOptions& host) { host.restart_pause = std::chrono::milliseconds(1); };
  options.state_machine = [&](GroupId group, const auto& home) -> StateMachineFactory::result_type {
    if (!is_broken) return services.machine(home);
    if (group == GroupId{2}) ++attempts;
    return Error(group == GroupId{1} ? cause : Errc::io_error, "too many open files");
  };
  for (const std::uint64_t group : {1U, 2U}) {
    found(services.start(0, options), group);
    services.stop(0);
  }
  is_broken = true;
  const Service& host = services.start(0, options);
  const Replica replica = host.replica(GroupId{1});
  wait_until([&] { return attempts >= 3; });
  CHECK(host.replicas().at(0).failure.value() == cause);
  CHECK(host.replicas().at(0).id == host.self().id);
  CHECK(error_of(replica.status()) == Errc::stopped);
  CHECK_THAT(message_of(replica.status()), Catch::Contains("too many open files"));

  is_broken = false;

  wait_until([&] { return must(host.host_status()).groups == (cause == Errc::io_error ? 2 : 1); });
  CHECK(must(host.host_status()).failed.empty() == (cause == Errc::io_error));
}

TEST_CASE("Only a host with a placement restarts a failed replica without being asked") {
  const bool is_placed = GENERATE(false, true);
  struct Failing : CounterMachine {
    void apply(std::span<const Command> commands,
               EntryId /*last*/,
               std::span<Bytes> /*results*/) override {
      if (!commands.empty()) throw std::bad_alloc();
    }
  };
  std::atomic<int> starts = 0;
  Services services(1);
  services.machine = [&](const auto&) {
    ++starts;
    return std::make_unique<Failing>();
  };
  HostLaunchOptions options = services.host(0);
  if (is_placed) options.placement = PlacementOptions{.groups = 1};
  // A pause that is on becomes short.
  options.tune = [](HostOptions& host) { host.restart_pause /= 1'000; };
  Service& host = services.start(0, options);
  if (!is_placed) found(host, 0);

  wait_until([&] {
    (void)host.propose(Bytes::copy_of("a"), {.timeout = std::chrono::milliseconds(100)});
    return is_placed ? starts > 1 : !host.status();
  });

  if (is_placed) return;
  // Another group's election takes several ticks.
  found(host, 1);
  wait_until([&] { return host.replica(GroupId{1}).read_index().has_value(); });
  CHECK(starts == 2);
  CHECK(error_of(host.status()) == Errc::stopped);
}

TEST_CASE("On a host with one apply thread, a factory may not wait for another factory") {
  Services services(1);
  Result<void> inner;
  HostLaunchOptions options = services.host(0);
  options.tune = [](HostOptions& host) { host.apply_threads = 1; };
  options.state_machine = [&](GroupId, const auto& home) {
    inner = services[0].start_replica(GroupId{2}, {services[0].founding_hosts()});
    return services.machine(home);
  };

  found(services.start(0, options), 1);

  CHECK(error_of(inner) == Errc::invalid_argument);
}

TEST_CASE("A factory and a read may wait for another group, and anything for another Service") {
  struct Asking : CounterMachine {
    explicit Asking(std::function<std::string(std::string_view)> given) : ask(std::move(given)) {}
    void apply(std::span<const Command> commands,
               EntryId /*last*/,
               std::span<Bytes> results) override {
      for (std::size_t at = 0; at < commands.size(); ++at)
        results[at] = Bytes::copy_of(ask(commands[at].payload.view()));
    }
    std::function<std::string(std::string_view)> ask;
  };
  Services others(1);
  Services services(1);
  ask(others.start(0), "a");
  const auto read = [&](std::uint64_t group) {
    return services[0].replica(GroupId{group}).read_index();
  };
  Result<Index> in_factory = Errc::stopped;
  HostLaunchOptions options = services.host(0);
  options.state_machine = [&](GroupId group, const auto& home) -> StateMachineFactory::result_type {
    if (group == GroupId{0}) return services.machine(home);
    in_factory = read(0);
    return with_sessions(std::make_unique<Asking>([&](std::string_view whom) {
      return message_of(whom == "other service" ? others[0].read_index() : read(0));
    }));
  };
  Service& host = services.start(0, options);
  found(host, 0);
  ask(host, "a");
  found(host, 1);
  const Replica replica = host.replica(GroupId{1});
  const auto in_read = [&](std::uint64_t group) {
    return must(replica.read<Asking>([&](const Asking&) { return error_of(read(group)); }));
  };

  CHECK(error_of(in_factory) == error_code());
  CHECK(ask(replica, "other service").empty());
  CHECK_THAT(ask(replica, "other group"), Catch::Contains("a blocking call"));
  CHECK(in_read(0) == error_code());
  CHECK(in_read(1) == Errc::invalid_argument);
}

TEST_CASE("A host that stops during its start opens no further state machine") {
  Barrier barrier;
  std::atomic<int> opened = 0;
  Services services(1);
  services.start(0, services.host(0));
  for (std::uint64_t group = 1; group <= 5; ++group)
    found(services[0], group);
  services.stop(0);
  HostLaunchOptions options = services.host(0);
  options.tune = [](HostOptions& host) { host.apply_threads = 1; };
  options.state_machine = [&](GroupId, const auto& home) {
    ++opened;
    barrier.pass();
    return services.machine(home);
  };
  must(services.places.start(0, options));
  barrier.await_arrival();
  Host& host = services.places.host(0);
  host.async_stop([](error_code) {});
  CHECK_FALSE(
      outcome_of<Result<void>>([&](auto done) { host.async_erase_group(GroupId{9}, done); }));

  barrier.open();
  services.places.stop(0);

  CHECK(opened == 1);
}

TEST_CASE("One call drains a host") {
  const std::size_t founders = GENERATE(1U, 3U);
  const bool is_dead = GENERATE(false, true);
  if (is_dead && founders == 1) return;
  CAPTURE(founders, is_dead);
  constexpr std::uint64_t groups = 20;  // more than it moves at once
  Services services(founders);
  for (std::size_t each = 0; each < founders; ++each) {
    Service& host = services.start(each, services.host(each));
    for (std::uint64_t group = 1; group <= groups; ++group)
      found(host, group);
  }
  for (GroupId group{1}; group.value <= groups; ++group.value)
    ask(services[0].replica(group), "a");
  const Service& target = services.start(3, services.host(3));
  const Member to{.id = must(target.host_status()).id, .peer_urls = {services.places.url(3)}};
  const NodeId from = must(services[0].host_status()).id;
  if (is_dead) services.stop(0);
  Service& caller = services[is_dead ? 1 : 0];
  CHECK(caller.stored_groups().size() == groups);
  CHECK(error_of(caller.drain(from, {})) == Errc::already_exists);

  must(caller.drain(from, {to}));

  must(caller.drain(from, {to}));
  services.stop(0);
  for (GroupId group{1}; group.value <= groups; ++group.value) {
    CHECK(ask(target.replica(group), "a") == "2");
    CHECK_FALSE(must(target.replica(group).status()).membership->contains(from));
  }
}

TEST_CASE("A drain counts a removed replica as gone before the host has erased it") {
  Services services(1);
  Service& source = services.start(0, services.host(0));
  const Service& target = services.start(1, services.host(1));
  const NodeId from = must(source.host_status()).id;
  const Member to{.id = must(target.host_status()).id, .peer_urls = {services.places.url(1)}};
  found(source, 1);
  stop_replica(source, 1);
  CHECK(error_of(source.drain(from, {to})) == Errc::stopped);  // It has not been removed.
  found(source, 1);
  const auto delays_erasure = source.replica(GroupId{1}).node();
  must(source.drain(from, {to}));
  wait_until([&] { return source.replica(GroupId{1}).node() == nullptr; });

  must(source.drain(from, {to}));

  CHECK(source.stored_groups().size() == 1);
}

TEST_CASE("A host that is drained a second time does not take its old successor for the new one") {
  Services services(1);
  std::vector<Member> hosts;
  for (std::size_t each = 0; each < 3; ++each) {
    const Service& host = services.start(each, services.host(each));
    hosts.push_back({.id = must(host.host_status()).id, .peer_urls = {services.places.url(each)}});
  }
  found(services[0], 1);
  const Replica successor = services[1].replica(GroupId{1});
  must(services[0].drain(hosts[0].id, {hosts[1]}));
  wait_until([&] { return services[0].stored_groups().empty(); });
  must(successor.move_replica({}, hosts[0]));

  CHECK(error_of(successor.move_replica(hosts[0].id, hosts[1])) == Errc::already_exists);
  must(services[1].drain(hosts[0].id, {hosts[1], hosts[2]}));

  CHECK(ask(services[2].replica(GroupId{1}), "a") == "1");
  CHECK(must(successor.status()).membership->voters.size() == 2);
}

TEST_CASE("A timeout, or the destructor of the host, answers a drain that cannot end") {
  error_code outcome;
  Services services(1);
  Service& host = services.start(0, services.host(0));
  found(host, 1);
  const NodeId from = must(host.host_status()).id;
  const std::vector<Member> to = {{.id = NodeId{7}, .peer_urls = {services.places.url(1)}}};
  CHECK(error_of(host.drain(from, to, {.timeout = std::chrono::milliseconds(10)})) ==
        Errc::commit_unknown);
  host.drain(from, to, {}, [&](const Result<void>& drained) { outcome = error_of(drained); });
  wait_until([&] { return host.replicas().at(0).membership->members.size() == 2; });

  services.stop(0);

  CHECK(outcome);
}

TEST_CASE("One call holds the level of a host's later groups, and one ends the hold") {
  struct Upgraded : CounterMachine {
    [[nodiscard]] CommandVersions command_versions() const override { return {.newest = 2}; }
  };
  std::atomic<std::uint32_t> level = 0;
  Services services(1);
  services.machine = [](const auto&) { return std::make_unique<Upgraded>(); };
  const auto note = [&](const NodeStatus& status) { level = status.membership->level; };
  Service& host = services.start(0, services.host(0), {.on_status = note});

  host.hold_level(1);
  found(host, 1);
  wait_until([&] { return level > 0; });
  ask(host.replica(GroupId{1}), "a");
  CHECK(level == 1);

  host.hold_level({});
  wait_until([&] { return level == 2; });
}

TEST_CASE("A service reports the failure of a host that has no group") {
  std::promise<Error> failure;
  Services services(1);
  HostLaunchOptions options = services.host(0);
  options.disk = &services.places.disk(0);
  Service& host =
      services.start(0, options, {.on_failure = [&](const Error& why) { failure.set_value(why); }});

  services.places.disk(0).fail_after(0);

  CHECK_FALSE(host.start_replica(GroupId{1}, {host.founding_hosts()}));
  CHECK(get(failure.get_future()) == Errc::storage_failed);
  // The input may be open and silent, so only the failure can end it.
  CHECK(host.run_with_input([](std::istream& input) { input.ignore(1 << 20); }) == 1);
}

}  // namespace raftkit::test::hosted
