// A Service that runs one member.
#include "support/no_threads.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::member {

using std::chrono::milliseconds;

std::uint64_t count_of(const CounterMachine& machine) {
  return machine.count;
}

TEST_CASE("Every member of a service proposes and reads, also after the loss of its leader") {
  Services services(3);
  services.start_founders();
  for (std::size_t each = 0; each < 3; ++each)
    CHECK(ask(services[each], "a") == std::to_string(each + 1));
  const std::size_t leader = services.await_leader();

  services.stop(leader);

  CHECK(ask(services[(leader + 1) % 3], "a") == "4");
  CHECK(must(services.start(leader).read<CounterMachine>(count_of)) == 4);
  CHECK(must(services[leader].read_in_parallel<CounterMachine>(count_of)) == 4);
}

TEST_CASE("A wrapper that overrides one call keeps the sessions, snapshots and reads") {
  struct Counting final : StateMachineWrapper {
    using StateMachineWrapper::StateMachineWrapper;
    void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
      seen += commands.size();
      StateMachineWrapper::apply(commands, last, results);
    }
    std::size_t seen = 0;
  };
  Services services(1);
  services.machine = [](const StateMachineHome&) {
    return std::make_unique<Counting>(with_sessions(std::make_unique<CounterMachine>()));
  };
  Service& service = services.start(0);

  CHECK(ask(service, "a") == "1");
  CHECK(must(service.read<Counting>([](const Counting& own) { return own.seen; })) >= 2);
  must(service.snapshot());
  services.stop(0);
  CHECK(must(services.start(0).read<CounterMachine>(count_of)) == 1);
}

TEST_CASE("A service reports wrong calls and a failed start as errors") {
  Services services(1);
  {
    const NoThreads none;
    CHECK(error_of(Service::start(services.member(0))) == Errc::overloaded);
  }
  Service& service = services.start(0);

  CHECK_FALSE(Service::start(services.member(0)));
  CHECK(error_of(Service::start(HostLaunchOptions())) == Errc::invalid_argument);
  CHECK(error_of(service.propose({})) == Errc::invalid_argument);
  CHECK(error_of(service.read<Machine>([](const Machine&) {})) == Errc::invalid_argument);
  CHECK(error_of(service.replica(GroupId{1}).snapshot()) == Errc::stopped);
  CHECK(error_of(service.drain(NodeId{1}, {})) == Errc::not_supported);
}

TEST_CASE("A witness in a service counts for the quorum, and refuses calls") {
  Services services(3);
  for (const std::size_t each : {0U, 1U, 2U}) {
    LaunchOptions options = services.member(each);
    options.member.initial_witnesses = {services.places.name(2)};
    options.member.witness = each == 2;
    services.start(each, options);
  }
  ask(services[0], "a");
  services.stop(1);
  const Service& witness = services[2];

  CHECK(ask(services[0], "a") == "2");
  CHECK(error_of(witness.propose(Bytes::copy_of("a"))) == Errc::is_witness);
  CHECK(error_of(witness.forward(OpenSession{})) == Errc::is_witness);
  CHECK(error_of(witness.read<CounterMachine>(count_of)) == Errc::is_witness);
  CHECK(error_of(witness.read_in_parallel<CounterMachine>(count_of)) == Errc::is_witness);
}

TEST_CASE("Calls that time out have no effect, and free their places") {
  Services services(2);
  services.tune = [](NodeOptions& node) {
    node.request_timeout = 2 * kPatience;
    node.max_pending_reads = 1;
  };
  const Service& service =
      services.start(0,
                     services.member(0),
                     {.sessions = {.session = {.max_unanswered = 1}, .max_waiting_bytes = 0}});
  const CallLimits brief{.timeout = milliseconds(10)};
  const auto wait = [&](auto done) {
    service.node()->async_wait_applied(Index{99}, 2 * kPatience, with_limits(brief, done));
  };

  for (int round = 0; round < 3; ++round) {
    CHECK(error_of(service.propose(Bytes::copy_of("a"), brief)) == Errc::proposal_dropped);
    wait_until([&] { return outcome_of(wait) == Errc::timed_out; });
    wait_until(
        [&] { return error_of(service.read<CounterMachine>(count_of, brief)) == Errc::timed_out; });
  }

  services.start(1);
  CHECK(ask(service, "a") == "1");
}

TEST_CASE("A command in an open session that times out without a leader has no effect") {
  Services services(2);
  services.tune = [](NodeOptions& node) { node.request_timeout = 2 * kPatience; };
  services.start_founders();
  ask(services[0], "a");
  services.stop(1);
  wait_until([&] { return !must(services[0].status()).leader; });

  const auto late = services[0].propose(Bytes::copy_of("a"), {.timeout = milliseconds(10)});

  CHECK(error_of(late) == Errc::proposal_dropped);
  services.start(1);
  CHECK(ask(services[0], "a") == "2");
}

TEST_CASE("A callback may block, and make blocking calls") {
  Barrier barrier;
  std::promise<Result<ProposeResult>> inner;
  Services services(1);
  const Service& service = services.start(0);

  service.propose(Bytes::copy_of("a"), {}, [&](const Result<ProposeResult>&) {
    barrier.pass();
    inner.set_value(service.propose(Bytes::copy_of("c")));
  });
  barrier.await_arrival();

  CHECK(ask(service, "b") == "2");
  barrier.open();
  CHECK(must(get(inner.get_future())).result.view() == "3");
}

TEST_CASE("A callback and the function of a read need not be copyable") {
  Services services(1);
  std::promise<Result<int>> promise;
  auto answer = promise.get_future();

  services.start(0).read<CounterMachine>(
      [own = std::make_unique<int>(7)](const CounterMachine&) { return *own; },
      {},
      [own = std::move(promise)](const Result<int>& value) mutable { own.set_value(value); });

  const int value = must(get(std::move(answer)));
  CHECK(value == 7);
}

TEST_CASE("The destructor of a service answers all calls, and a Replica outlives it") {
  std::atomic<int> failed = 0;
  const auto count = [&](const auto& result) { failed += result ? 0 : 1; };
  Services services(2);
  const Replica replica = services.start(0).replica({});
  replica.propose(Bytes::copy_of("a"), {}, count);
  replica.read<CounterMachine>(count_of, {}, count);
  replica.remove(NodeId{7}, {}, count);
  replica.compare({}, count);
  auto blocked =
      std::async(std::launch::async, [&] { return replica.propose(Bytes::copy_of("a")); });

  services.stop(0);

  CHECK(failed == 4);
  const auto outcome = get(std::move(blocked));
  CHECK_FALSE(outcome);
  CHECK(error_of(replica.status()) == Errc::stopped);
  CHECK(replica.node() == nullptr);
  replica.propose(Bytes::copy_of("a"), {}, count);
  CHECK(failed == 5);
  services.start(0);  // The Replica holds neither the port nor the directory.
}

TEST_CASE("A service reports its failure once") {
  std::promise<Error> failure;
  Services services(1);
  services.machine = [](const auto&) { return std::make_unique<ThrowingMachine>(); };

  Service& service = services.start(
      0, services.member(0), {.on_failure = [&](const Error& why) { failure.set_value(why); }});

  CHECK_FALSE(service.propose(Bytes::copy_of("a")));
  CHECK(get(failure.get_future()) == Errc::state_machine_failed);
  CHECK(service.run_until_signal() == 1);
}

TEST_CASE("A service adds, promotes and removes a member, which learns of its removal") {
  std::promise<Error> failure;
  Services services(1);
  services.tune = [](NodeOptions& node) { node.promote_learners = false; };
  const Service& first = services.start(0);
  ask(first, "a");

  const NodeId added = must(first.add_learner(services.places.url(1)));
  services.start(
      1, services.member(1), {.on_failure = [&](const Error& why) { failure.set_value(why); }});
  CHECK(ask(services[1], "a") == "2");
  must(first.promote(added));
  CHECK(must(first.status()).membership->is_voter(added));
  must(first.remove(added));

  CHECK(get(failure.get_future()) == Errc::removed);
}

TEST_CASE("A session that opens itself does so again after it has expired") {
  Services services(1);
  const Service& service = services.start(0);
  ask(service, "a");
  const Bytes much_later =
      encode_session_request(PlainCommand{Bytes::copy_of("b")}, 100'000'000).value();

  REQUIRE_FALSE(outcome_of([&](auto done) { service.node()->async_propose(much_later, done); }));

  CHECK(ask(service, "c") == "3");
}

TEST_CASE("The end of a subscription waits for its observer, and frees it") {
  Barrier barrier;
  Services services(1);
  const auto held = std::make_shared<int>();
  Subscription subscription = services.start(0).node()->subscribe(
      services.places.executor(), [&barrier, held](const NodeStatus&) { barrier.pass(); });
  barrier.await_arrival();

  auto ended = std::async(std::launch::async, [&] { subscription.end(); });

  CHECK(ended.wait_for(milliseconds(20)) == std::future_status::timeout);
  barrier.open();
  get(std::move(ended));
  wait_until([&] { return held.use_count() == 1; });
}

TEST_CASE("A leader keeps the log of an absent voter while that is smaller than the state") {
  struct Large : InertMachine {
    Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
      return make_snapshot_source(meta, Bytes::copy_of(std::string(6 << 20, 's')));
    }
  };
  const bool has_new_leader = GENERATE(false, true);  // It has never heard from that voter.
  const bool has_snapshot = GENERATE(false, true);
  CAPTURE(has_new_leader, has_snapshot);
  Services services(3);
  services.machine = [](const auto&) { return with_sessions(std::make_unique<Large>()); };
  services.tune = [](NodeOptions& node) {
    node.retained_entries = 1;
    node.retained_bytes = node.max_retained_bytes = 1 << 20;
  };
  services.start_founders();
  for (const std::size_t each : {0U, 1U, 2U}) {
    ask(services[each], "a");
    if (has_snapshot) must(services[each].snapshot());
  }
  const std::size_t absent = (services.await_leader() + 1) % 3;
  const Index needed = must(services[absent].propose(Bytes::copy_of("a"))).index + 1;
  services.stop(absent);
  const Service& third = services[(absent + 1) % 3];
  if (has_new_leader) {
    ask(third, "a");
    wait_until([&] {
      return !outcome_of([&](auto done) { third.node()->async_request_leadership(done); });
    });
  }
  const auto first_after_four_mib = [&] {
    for (int mib = 0; mib < 4; ++mib)
      ask(third, std::string(1 << 20, 'c'));
    const Service& leader = services[services.await_leader()];
    must(leader.snapshot());
    return must(leader.status()).first;
  };

  const Term term = must(third.status()).term;
  CHECK(first_after_four_mib() <= needed);
  const Index first = first_after_four_mib();
  // A slow machine may hold another election. Its winner does not know how much the absent voter
  // lacks, and keeps as much log as the state is large.
  CHECK(first > (must(third.status()).term == term ? needed + 4 : needed));
}

}  // namespace raftkit::test::member
