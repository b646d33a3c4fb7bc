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
  const Service& service = services.start(0, services.member(0), {.sessions = {}});

  for (int each = 0; each < commands; ++each)
    service.propose(Bytes::copy_of("a"), {}, [&](const auto& done) { answered += done ? 1 : 0; });

  for (int seen = 0; seen < commands; seen = answered)
    wait_until([&] { return answered > seen; });
  CHECK(applied == commands);
  CHECK(must(service.status()).applied.value < commands + 100);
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
  const auto in_handler = outcome_of<Result<Index>>([&](auto done) {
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

TEST_CASE("A restore that finds no disk space is repeated") {
  struct Cramped : CounterMachine {
    Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
      return std::exchange(is_full, false) ? Errc::out_of_space : CounterMachine::restore(meta);
    }
    bool is_full = true;
  };
  Services services(1);
  services.machine = [](const auto&) { return with_sessions(std::make_unique<Cramped>()); };
  ask(services.start(0), "a");
  must(services[0].snapshot());
  ask(services[0], "a");
  services.stop(0);

  CHECK(ask(services.start(0), "a") == "3");
}

}  // namespace raftkit::test::load
