// Mistakes of programs and operators that the defaults must refuse, and the ways on.
#include <filesystem>

#include "support/log_lines.hpp"
#include "support/machines.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::defaults {

namespace {

std::unique_ptr<StateMachine> plain(const StateMachineHome& /*home*/) {
  return std::make_unique<CounterMachine>();
}

/// The runtime cannot see these sessions, as with a wrapper that does not forward their clock.
std::unique_ptr<StateMachine> hidden_sessions(const StateMachineHome& home) {
  return SessionStateMachine::create(plain(home), nullptr).value();
}

LaunchOptions forced(const Services& cluster, std::size_t member) {
  LaunchOptions options = cluster.member(member);
  options.member.force_new_cluster = true;
  return options;
}

std::size_t voters_of(const Service& member) {
  return must(member.status()).membership->voters.size();
}

}  // namespace

TEST_CASE("Sessions are added by a restore, and neither added nor removed by a restart") {
  Services cluster(1);
  const StateMachineFactory sessions = std::exchange(cluster.machine, plain);
  const std::string backup = cluster.places.directory(3);
  CHECK(ask(cluster.start(0), "a") == "1");
  if (GENERATE(false, true)) must(cluster[0].snapshot());
  cluster.stop(0);

  cluster.machine = sessions;
  CHECK_THAT(message_of(Service::start(cluster.member(0))), Catch::Contains("without sessions"));

  cluster.machine = plain;
  CHECK(ask(cluster.start(0), "a") == "2");
  must(cluster[0].backup(backup));
  cluster.stop(0);
  std::filesystem::remove_all(cluster.places.directory(0));
  cluster.machine = sessions;
  LaunchOptions options = cluster.member(0);
  options.member.initial_backup = backup;
  CHECK(ask(cluster.start(0, options), "a") == "3");
  must(cluster[0].backup(backup));
  cluster.stop(0);

  options.state_machine = plain;
  CHECK_THAT(message_of(Service::start(options)), Catch::Contains("written with sessions"));
  std::filesystem::remove_all(cluster.places.directory(0));
  CHECK_THAT(message_of(Service::start(options)), Catch::Contains("written with sessions"));
}

TEST_CASE("Sessions without a clock get drawn IDs too") {
  Services cluster(1);
  cluster.machine = hidden_sessions;

  const auto opened =
      must(cluster.start(0).propose(must(encode_session_request(OpenSession{}, 0))));

  CHECK(must(decode_session_answer(opened.result)).index.value >= std::uint64_t{1} << 52U);
}

TEST_CASE("A command that hidden sessions skip is an error, and the program may then show them") {
  Services cluster(1);
  const StateMachineFactory shown = std::exchange(cluster.machine, hidden_sessions);
  Service& member = cluster.start(0);

  const auto skipped = member.propose(Bytes::copy_of("a"));

  CHECK(error_of(skipped) == Errc::malformed);
  CHECK_THAT(message_of(skipped), Catch::Contains("clock_of_sessions()"));
  must(member.propose(must(encode_plain_command(Bytes::copy_of("a"), 0))));
  cluster.stop(0);
  cluster.machine = shown;
  CHECK(ask(cluster.start(0), "a") == "2");
}

TEST_CASE("Two restores of one backup give out no session ID twice") {
  Services cluster(1);
  const std::string backup = cluster.places.directory(3);
  must(cluster.start(0).backup(backup));
  LaunchOptions options = cluster.member(0);
  options.member.initial_backup = backup;
  std::set<Index> ids;

  for (int history = 0; history < 3; ++history) {
    for (int each = 0; each < 5; ++each)
      CHECK(ids.insert(must(cluster[0].forward(OpenSession{})).index).second);
    cluster.stop(0);
    std::filesystem::remove_all(cluster.places.directory(0));
    cluster.start(0, options);
  }
}

TEST_CASE("A restore begins above the terms of the history that it replaces") {
  Services cluster(1);
  if (GENERATE(false, true)) cluster.machine = plain;
  const std::string backup = cluster.places.directory(3);
  must(cluster.start(0).backup(backup));
  Term lost;
  for (int election = 0; election < 5; ++election) {
    cluster.stop(0);
    must(cluster.start(0).read_index());
    lost = must(cluster[0].status()).term;
  }
  cluster.stop(0);
  std::filesystem::remove_all(cluster.places.directory(0));
  LaunchOptions options = cluster.member(0);
  options.member.initial_backup = backup;

  must(cluster.start(0, options).read_index());

  constexpr std::uint64_t without_renewed_bit = 0x7fff'ffff;
  CHECK((must(cluster[0].status()).term.value & without_renewed_bit) > lost.value);
}

TEST_CASE("A state in a file that claims to be in memory gets no command twice") {
  struct InFile final : CounterMachine {
    explicit InFile(std::uint64_t& kept) : file(kept) { count = kept; }
    void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
      CounterMachine::apply(commands, last, results);
      file = count;
    }
    std::uint64_t& file;
  };
  std::uint64_t file = 0;
  Services cluster(1);
  cluster.machine = [&](const auto&) { return std::make_unique<InFile>(file); };

  for (const char* count : {"1", "2", "3"}) {
    CHECK(ask(cluster.start(0), "a") == count);
    cluster.stop(0);
  }
}

TEST_CASE("A member whose results differ stops serving, and a repair brings it back") {
  Services cluster(3);
  CounterMachine* newest = nullptr;
  cluster.machine = [&](const auto&) {
    auto machine = std::make_unique<CounterMachine>();
    newest = machine.get();
    return with_sessions(std::move(machine));
  };
  cluster.start_founders();
  CHECK(ask(cluster[2], "a") == "1");
  newest->count = 300;

  CHECK(ask(cluster[2], "a") == "301");
  wait_until([&] { return must(cluster[2].status()).health == ReplicaHealth::suspended; });

  CHECK(error_of(cluster[2].read_index()) == Errc::damaged);
  CHECK(ask(cluster[0], "a") == "3");
  must(cluster[2].repair());
  wait_until([&] { return must(cluster[2].status()).health == ReplicaHealth::sound; });
  CHECK(ask(cluster[2], "a") == "4");
}

TEST_CASE("A cluster is forced only without a quorum, and once for each consent") {
  Services cluster(3);
  cluster.start_founders();
  CHECK(ask(cluster[0], "a") == "1");
  cluster.stop(0);
  cluster.stop(2);
  CHECK_THAT(message_of(Service::start(forced(cluster, 0))), Catch::Contains("would split"));
  cluster.stop(1);
  CHECK(ask(cluster.start(0, forced(cluster, 0)), "a") == "2");
  const NodeId learner = must_change([&] { return cluster[0].add_learner(cluster.places.url(3)); });
  CHECK(ask(cluster.start(3), "a") == "3");
  wait_until([&] { return cluster[0].promote(learner) || voters_of(cluster[0]) == 2; });

  cluster.stop(0);
  LaunchOptions forgotten = forced(cluster, 0);
  const auto log = std::make_shared<Lines>();
  forgotten.log_sink = log;

  CHECK(ask(cluster.start(0, forgotten), "a") == "4");
  CHECK(voters_of(cluster[0]) == 2);
  CHECK(log->has("option_spent"));
  cluster.stop(3);
  cluster.stop(0);
  cluster.start(0);
  cluster.stop(0);
  CHECK(ask(cluster.start(0, forced(cluster, 0)), "a") == "5");
}

TEST_CASE("An option that is there from the first start on is spent too") {
  Services cluster(1);
  const auto log = std::make_shared<Lines>();
  LaunchOptions options = forced(cluster, 0);
  options.log_sink = log;
  options.tune = [](NodeOptions& node) { node.withdraw_verdict = true; };
  HostLaunchOptions host = cluster.host(0);
  host.member.data_dir = cluster.places.directory(1);
  host.member.withdraw_verdict = true;
  host.log_sink = log;

  for (const std::size_t ignored : {0U, 3U}) {
    cluster.start(0, options);
    cluster.stop(0);
    cluster.start(0, host);
    cluster.stop(0);
    CHECK(log->of("option_spent").size() == ignored);
  }
}

TEST_CASE("A member without a quorum writes only a backup that may be stale") {
  Services cluster(2);
  cluster.tune = [](NodeOptions& node) { node.request_timeout = std::chrono::seconds(1); };
  const std::string backup = cluster.places.directory(3);
  cluster.start_founders();
  CHECK(ask(cluster[0], "a") == "1");
  cluster.stop(1);

  CHECK_THAT(message_of(cluster[0].backup(backup)), Catch::Contains("may_be_stale"));

  CHECK_FALSE(std::filesystem::exists(backup));
  must(cluster[0].backup(backup, {.may_be_stale = true}));
}

TEST_CASE("A member that names no cluster founds none while another one calls its address") {
  Services cluster(3);
  cluster.start_founders();
  CHECK(ask(cluster[0], "a") == "1");
  cluster.stop(2);
  LaunchOptions elsewhere = cluster.member(2);
  elsewhere.member.initial_cluster = config::kDefaultInitialCluster;
  elsewhere.member.data_dir = cluster.places.directory(3);

  CHECK_THAT(message_of(Service::start(elsewhere)), Catch::Contains("calls this address"));

  cluster.stop(0);
  cluster.stop(1);
  CHECK(ask(cluster.start(2, elsewhere), "a") == "1");
}

}  // namespace raftkit::test::defaults
