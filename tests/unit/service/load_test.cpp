// A Service with many callers, with blocking code, and with a full disk.
#include <thread>

#include "unit/service/services.hpp"

namespace raftkit::test::load {

/// Calls a function before each command, whose result is the answer.
struct Hooked : CounterMachine {
  using Hook = std::function<std::string(const Command&, std::size_t position)>;
  explicit Hooked(Hook given) : hook(std::move(given)) {}

  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    for (std::size_t at = 0; at < commands.size(); ++at, ++count)
      results[at] = Bytes::copy_of(hook(commands[at], at));
  }

  Hook hook;
};

TEST_CASE("More callers and larger answers than a session admits cost few further entries") {
  constexpr int commands = 1'500;
  const std::size_t answer_bytes = GENERATE(1U, 32'000U, 300'000U);
  std::atomic<int> answered = 0;
  std::atomic<int> applied = 0;
  Services services(1);
  services.machine = [&](const auto&) {
    return with_sessions(std::make_unique<Hooked>([&](const auto&...) {
      ++applied;
      return std::string(answer_bytes, 'a');
    }));
  };
  const Service& service =
      services.start(0, services.member(0), {.sessions = {.max_waiting_bytes = 1 << 20}});

  for (int each = 0; each < commands; ++each)
    service.propose(Bytes::copy_of("a"), {}, [&](const auto& done) { answered += done ? 1 : 0; });

  for (int seen = 0; seen < commands; seen = answered)
    wait_until([&] { return answered > seen; });
  CHECK(applied == commands);
  CHECK(must(service.status()).applied.value < commands + 100);
}

TEST_CASE("Commands wait beyond max_unanswered within a bound for each group") {
  constexpr int groups = 2;
  constexpr int commands = 1'100;
  constexpr std::size_t command_bytes = 1'024;
  ServiceOptions more;
  int taken = 0;
  SECTION("by default") {
    taken = groups * commands;
  }
  SECTION("with a lower max_unanswered") {
    more.sessions.session.max_unanswered = 64;
    taken = groups * commands;
  }
  SECTION("without room") {
    more.sessions.max_waiting_bytes = 0;
    taken = groups * 1'024;
  }
  SECTION("with room for ten commands") {
    more.sessions = {.session = {.max_unanswered = 64},
                     .max_waiting_bytes = 10 * (command_bytes + 512)};
    taken = groups * (64 + 10);
  }
  std::atomic<int> refused = 0;
  std::atomic<int> applied = 0;
  Services services(2);
  Service& host = services.start(0, services.host(0), more);
  const auto propose = [&](GroupId group) {
    host.replica(group).propose(
        Bytes::copy_of(std::string(command_bytes, 'a')), {}, [&](const auto& done) {
          if (done) ++applied;
          if (error_of(done) == Errc::overloaded) ++refused;
        });
  };

  // The groups have no quorum yet.
  for (GroupId group{0}; group.value < groups; ++group.value) {
    must(host.start_replica(group, {host.founding_hosts()}));
    for (int each = 0; each < commands; ++each)
      propose(group);
  }
  Service& second = services.start(1, services.host(1));
  for (GroupId group{0}; group.value < groups; ++group.value)
    must(second.start_replica(group, {second.founding_hosts()}));

  wait_until([&] { return applied + refused == groups * commands; });
  CHECK(applied == taken);
  CHECK(ask(host, "a") != "1");
  services.stop(0);
}

TEST_CASE("A planned stop or move leaves no caller in doubt") {
  const bool is_move = GENERATE(false, true);
  const bool leads = GENERATE(false, true);
  Services services(3);
  for (std::size_t each = 0; each < 4; ++each) {
    HostLaunchOptions options = services.host(each);
    options.member.election_timeout = config::Milliseconds(2'000);
    Service& host = services.start(each, options);
    if (each < 3) must(host.start_replica({}, {host.founding_hosts()}));
  }
  wait_until([&] { return services[leads ? 0 : 1].request_leadership().has_value(); });
  std::atomic<int> applied = 0;
  std::atomic<int> unknown = 0;
  std::vector<std::jthread> callers(8);
  for (std::jthread& caller : callers) {
    caller = std::jthread([&, replica = services[0].replica({})](const std::stop_token& stop) {
      error_code code;
      while (!stop.stop_requested() && !(code = error_of(replica.propose(Bytes::copy_of("a")))))
        ++applied;
      if (code == Errc::commit_unknown) ++unknown;
    });
  }
  wait_until([&] { return applied > 50; });

  is_move ? must(services[1].move_replica(services[0].self().id, services[3].self()))
          : services.stop(0);
  callers.clear();

  CHECK(unknown == 0);
  CHECK(ask(services[1], "a") == std::to_string(applied + 1));
}

TEST_CASE("The answer to a request may block, but a state machine may not") {
  Services services(1);
  services.machine = [&](const auto&) {
    return std::make_unique<Hooked>(
        [&](const auto&...) { return message_of(services[0].read_index()); });
  };
  LaunchOptions options = services.member(0);
  options.answer = [&](NodeId, const Bytes& request, const auto& reply) {
    const auto done = services[0].propose(request);
    done ? reply(done->result) : reply(done.error());
  };
  const Service& service = services.start(0, options);

  Result<Bytes> reply = Errc::stopped;
  wait_until([&] {
    return (reply = service.request(service.self().id, Bytes::copy_of("a"))).has_value();
  });

  CHECK_THAT(std::string(reply->view()),
             Catch::Contains("blocking call on the thread raftkit-apply"));
  const auto in_handler = outcome_of<Result<Index>>([&](const auto& done) {
    service.node()->async_read_index(
        [&service, done](error_code, Index) mutable { done(service.read_index()); });
  });
  CHECK(error_of(in_handler) == Errc::invalid_argument);
}

TEST_CASE("The caller's own thread tells the version of a command in a session") {
  struct Versioned : CounterMachine {
    [[nodiscard]] CommandVersions command_versions() const override {
      return {.of = [caller = std::this_thread::get_id()](const Bytes& command) {
        return caller == std::this_thread::get_id() && command.view() == "old" ? 0U : 1U;
      }};
    }
  };
  Services services(1);
  services.machine = [](const auto&) { return with_sessions(std::make_unique<Versioned>()); };
  CHECK(ask(services.start(0), "old") == "1");
  CHECK(error_of(services[0].propose(Bytes::copy_of("new"))) == Errc::level_too_low);
}

TEST_CASE("A state machine without disk space pauses its replica, which goes on by itself") {
  Barrier barrier;
  std::atomic<bool> is_full = true;
  std::atomic<int> answered = 0;
  Services services(1);
  services.tune = [](NodeOptions& node) { node.request_timeout = 2 * kPatience; };
  services.machine = [&](const auto&) {
    return std::make_unique<Hooked>([&](const Command& command, std::size_t position) {
      barrier.pass();
      if (command.payload.view() == "c" && is_full) throw DiskFull("no space", position);
      return std::string(command.payload.view());
    });
  };
  const Service& service = services.start(0);
  wait_until([&] { return must(service.status()).published; });
  const Index before = must(service.status()).commit;
  for (const char* text : {"a", "b", "c", "d"}) {
    service.propose(Bytes::copy_of(text), {}, [&, text](const auto& done) {
      answered += done && done->result.view() == text ? 1 : 0;
    });
  }
  wait_until([&] { return must(service.status()).commit == before + 4; });
  barrier.open();
  wait_until([&] { return must(service.status()).log_full && answered == 2; });

  CHECK(error_of(service.propose(Bytes::copy_of("e"))) == Errc::out_of_space);
  CHECK(error_of(service.snapshot()) == Errc::out_of_space);
  CHECK(error_of(service.capture()) == Errc::out_of_space);
  const ReadPosition seen =
      must(service.read_local<Hooked>([](const Hooked&, const ReadPosition& at) { return at; }));
  CHECK((seen.applied == before + 2 && seen.lag == 2U));
  if (GENERATE(false, true)) return;  // A paused replica also stops.
  is_full = false;
  wait_until([&] { return answered == 4 && !must(service.status()).log_full; });
  CHECK(must(service.read<Hooked>([](const Hooked& own) { return own.count.load(); })) == 4);
}

/// Reports a full disk from one of its calls, once.
struct Cramped : CounterMachine {
  Cramped(std::string call, std::string way) : failing(std::move(call)), how(std::move(way)) {}

  [[nodiscard]] Result<void> room_in(std::string_view call) {
    if (call != failing || !is_begun) return {};
    failing.clear();
    if (how == "throws") throw DiskFull("no space");
    return Errc::out_of_space;
  }

  [[nodiscard]] bool survives_full_disk() const override { return how == "declares"; }
  [[nodiscard]] StateMachineKind kind() const override { return own_kind; }
  Result<Index> applied_index() override {
    return own_kind == StateMachineKind::on_disk ? Index{0} : CounterMachine::applied_index();
  }
  void async_sync(std::function<void(Result<Index>)> done) override {
    const auto room = room_in("async_sync");
    done(room ? Result<Index>(Index{1'000}) : room.error());
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    is_begun = meta.last.index > Index{1};
    const auto room = room_in("capture");
    return room ? CounterMachine::capture(meta) : room.error();
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    is_begun = meta.last.index > Index{1};
    if (const auto room = room_in("restore"); !room) return room.error();
    return make_snapshot_sink([this](const std::string& content) {
      count = std::stoull(content);
      return room_in("commit");
    });
  }

  std::string failing;
  std::string how;
  bool is_begun = true;  // The empty state always finds room.
  StateMachineKind own_kind =
      failing == "async_sync" ? StateMachineKind::on_disk : StateMachineKind::in_memory;
};

TEST_CASE("A full disk stops the member, unless its state machine says that it has lost nothing") {
  const std::string call = GENERATE("async_sync", "capture", "restore", "commit");
  const std::string how = GENERATE("returns", "declares", "throws");
  CAPTURE(call, how);
  Services services(1);
  services.machine = [&](const auto&) { return std::make_unique<Cramped>(call, how); };
  services.start_founders();
  services.await_leader();
  ask(services[0], "a");

  if (call == "async_sync" || call == "capture") {
    CHECK_FALSE(services[0].snapshot());
  } else {
    must(services[0].snapshot());
    services.stop(0);
    services.start(0);
  }

  if (how == "returns") {
    wait_until([&] { return must(services[0].status()).failure.has_value(); });
    CHECK(must(services[0].status()).failure.value() == Errc::state_machine_failed);
    return;
  }
  wait_until(
      [&] { return services[0].read_index().has_value() && !must(services[0].status()).log_full; });
  CHECK(ask(services[0], "a") == "2");
  must(services[0].snapshot());
}

}  // namespace raftkit::test::load
