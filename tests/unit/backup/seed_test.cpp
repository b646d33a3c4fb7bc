// New clusters that start from a backup or from existing data, and members that join them.
#include "assembly/admission.hpp"
#include "assembly/identity.hpp"
#include "testing/disk/faulty_disk.hpp"
#include "unit/backup/members.hpp"

namespace raftkit::backup_test {

using Catch::Contains;
using testing::FaultyDisk;
using testing::Survivors;

namespace {

const std::vector<StateMachineKind> kKinds = {StateMachineKind::in_memory,
                                              StateMachineKind::on_disk};

std::string outcome(const Result<void>& result) {
  return result ? "ok" : result.error().message();
}

/// The backup of a cluster that is gone. One session had proposed one command to it.
struct Backup {
  Backup(StateMachineKind kind, const std::string& command) {
    Members old(1, kind);
    REQUIRE(outcome(old.start(0, old.options(0))) == "ok");
    request = {SessionId{old.propose(0, OpenSession{}).index.value}, 1, 1, Bytes::copy_of(command)};
    answer = old.propose(0, request);
    last = old.back_up(0, disk).value().meta.last;
  }

  LaunchOptions seed(LaunchOptions options) {
    options.seed = seed_from_backup("backup", {&disk});
    return options;
  }

  testing::MemoryDisk disk;
  SessionCommand request;
  SessionAnswer answer;
  EntryId last;
};

void start_from(Backup& backup, Members& members, std::initializer_list<std::size_t> founders) {
  for (const std::size_t self : founders)
    REQUIRE(outcome(members.start(self, backup.seed(members.options(self)))) == "ok");
}

assembly::Identity identity_of(Members& members, std::size_t self) {
  return assembly::read_identity(members.disk(self), "/data/member/identity").value();
}

/// Options for a test::Machine without sessions, which starts from `lines`.
LaunchOptions with_existing_data(LaunchOptions options,
                                 const std::string& lines,
                                 EntryId last = {}) {
  options.state_machine = [](const StateMachineHome&) { return std::make_unique<test::Machine>(); };
  options.seed = seed_from_source(
      [lines, last] { return make_snapshot_source({last, nullptr}, Bytes::copy_of(lines)); });
  return options;
}

LaunchOptions with_changed_seed(LaunchOptions options, const std::function<void(Seed&)>& change) {
  options.seed = [seed = options.seed, change] {
    auto made = seed();
    change(*made);
    return made;
  };
  return options;
}

}  // namespace

TEST_CASE("Three founders continue from one backup, with its sessions", "[backup]") {
  const auto kind = GENERATE(from_range(kKinds));
  Backup backup(kind, "old");
  Members members(3, kind);
  start_from(backup, members, {0, 1, 2});

  CHECK(members.propose(1, backup.request) == backup.answer);
  const auto next = members.propose(
      2, SessionCommand{backup.request.session, 2, 2, Bytes::copy_of(std::string("new"))});

  CHECK(next.index > backup.last.index);
  for (const std::size_t self : {0U, 1U, 2U})
    CHECK(members.read(self) == Commands{"old", "new"});
}

TEST_CASE("A restored member restarts from its own data, and ignores the seed", "[backup]") {
  const auto kind = GENERATE(from_range(kKinds));
  Backup backup(kind, "old");
  Members members(3, kind);
  start_from(backup, members, {0, 1, 2});
  members.propose(0,
                  SessionCommand{backup.request.session, 2, 2, Bytes::copy_of(std::string("new"))});
  members.stop(0);
  LaunchOptions options = members.options(0);
  options.member.initial_backup = "/no/such/file";

  REQUIRE(outcome(members.start(0, options)) == "ok");

  CHECK(members.read(0) == Commands{"old", "new"});
  CHECK(members.log(0).level_of("seed_ignored") == LogLevel::warn);
  CHECK_FALSE(members.log(0).level_of("other_cluster"));
}

TEST_CASE("A restored member is not started under another founder's name", "[backup]") {
  Members members(2, StateMachineKind::in_memory);
  REQUIRE(initialise(with_existing_data(members.options(0), "a\n")));
  LaunchOptions other = members.options(1);
  other.disk = &members.disk(0);

  CHECK_THAT(outcome(members.start(1, other)), Contains("belongs to member m0, not to --name m1"));
}

TEST_CASE("A founder with other data, or with none, is refused and can try again", "[backup]") {
  const auto kind = GENERATE(from_range(kKinds));
  const bool has_seed = GENERATE(true, false);
  Backup right(kind, "right");
  Backup wrong(kind, "wrong");
  Members members(3, kind);
  start_from(right, members, {0, 1});

  const auto refused =
      members.start(2, has_seed ? wrong.seed(members.options(2)) : members.options(2));

  REQUIRE_THAT(outcome(refused), Contains("started from different data"));
  CHECK(refused.error() == Errc::cluster_mismatch);
  start_from(right, members, {2});
  CHECK(members.read(2) == Commands{"right"});
}

TEST_CASE("A founder starts if one running founder has its data, whichever is asked first",
          "[backup]") {
  const std::size_t odd = GENERATE(0U, 1U);
  Backup right(StateMachineKind::in_memory, "right");
  Members members(3, StateMachineKind::in_memory);
  REQUIRE(initialise(members.options(odd)));
  const auto start_with_quorum = [&](std::size_t self) {
    LaunchOptions options = right.seed(members.options(self));
    options.tune = [](NodeOptions& node) { node.await_initial_members = false; };
    REQUIRE(outcome(members.start(self, options)) == "ok");
  };
  start_with_quorum(1 - odd);
  REQUIRE(outcome(members.start(odd, members.options(odd))) == "ok");

  start_with_quorum(2);

  CHECK(members.read(2) == Commands{"right"});
}

TEST_CASE("A founder that lost its data directory cannot return with the backup", "[backup]") {
  Backup backup(StateMachineKind::in_memory, "old");
  Members members(2, StateMachineKind::in_memory);
  start_from(backup, members, {0, 1});
  const NodeId lost = identity_of(members, 0).member;
  const auto end = std::chrono::steady_clock::now() + test::kPatience;
  const auto is_known = [&] {
    const auto known = fetch_members({&members.urls[1], 1}, std::chrono::seconds(1));
    return known && !known->membership.find(lost)->name.empty();
  };
  while (!is_known() && std::chrono::steady_clock::now() < end)
    members.read(1);
  members.stop(0);
  REQUIRE(members.disk(0).remove_tree("/data"));

  CHECK_THAT(outcome(members.start(0, backup.seed(members.options(0)))),
             Contains("has already been bootstrapped"));
}

TEST_CASE("A seed does not overwrite a member that has lost only its identity", "[backup]") {
  Backup backup(StateMachineKind::on_disk, "old");
  Members members(1, StateMachineKind::on_disk);
  start_from(backup, members, {0});
  members.propose(0, PlainCommand{Bytes::copy_of(std::string("new"))});
  members.stop(0);
  REQUIRE(members.disk(0).remove_file("/data/member/identity"));

  CHECK_THAT(outcome(members.start(0, backup.seed(members.options(0)))), Contains("was in use"));
  CHECK_THAT(storage::read_file(members.disk(0), "/data/member/state/all", 4096).value(),
             Contains("old\nnew\n"));
}

TEST_CASE("A learner that joins by one URL right after a restore receives the data", "[backup]") {
  const auto kind = GENERATE(from_range(kKinds));
  Backup backup(kind, "old");
  Members members(1, kind);
  start_from(backup, members, {0});
  LaunchOptions learner = members.options(1);
  learner.member.initial_join = config::parse_url_list(members.urls[0]).value();
  learner.seed = []() -> Result<Seed> { return Error(Errc::io_error, "must not be called"); };
  CHECK_THAT(outcome(members.start(1, learner)),
             Catch::StartsWith("--initial-join") && Contains("Add it to the cluster first"));
  members.add_learner();

  REQUIRE(outcome(members.start(1, learner)) == "ok");

  CHECK(members.read(1) == Commands{"old"});
  CHECK(members.log(1).level_of("seed_ignored") == LogLevel::info);
}

TEST_CASE("A joining member asks the next member if the first one is down", "[backup]") {
  Members members(1, StateMachineKind::in_memory);
  REQUIRE(outcome(members.start(0, members.options(0))) == "ok");
  members.read(0);
  const config::InitialCluster listed{
      {{"down", {members.urls[1]}, NodeId{1}}, {"up", {members.urls[0]}, NodeId{2}}}, {}};

  CHECK(assembly::ask_the_others(
      listed, {"new", {}, NodeId{3}}, test::kPatience, *assembly::make_tcp_start_port({})));
}

TEST_CASE("A joining member waits for its addition to be applied", "[backup]") {
  Members members(1, StateMachineKind::in_memory);
  REQUIRE(outcome(members.start(0, members.options(0))) == "ok");
  members.read(0);
  LaunchOptions learner = members.options(1);
  learner.member.initial_join = config::parse_url_list(members.urls[0]).value();
  auto started = std::async(std::launch::async, [&] { return outcome(members.start(1, learner)); });
  while (!members.log(1).level_of("join_waits"))
    REQUIRE(started.wait_for(std::chrono::milliseconds(20)) == std::future_status::timeout);

  members.add_learner();

  CHECK(started.get() == "ok");
}

TEST_CASE("A join URL at which no member runs is named in the error", "[backup]") {
  Members members(1, StateMachineKind::in_memory);
  LaunchOptions options = members.options(1);
  options.member.initial_join = config::parse_url_list(members.urls[0]).value();

  CHECK_THAT(outcome(members.start(1, options)),
             Catch::StartsWith("--initial-join") && Contains(members.urls[0]));
}

TEST_CASE("A first start from a backup can be repeated after a crash at any disk operation",
          "[backup]") {
  const auto kind = GENERATE(from_range(kKinds));
  const auto survivors = GENERATE(Survivors::none, Survivors::newest, Survivors::all);
  Backup backup(kind, "old");
  std::uint64_t steps = 0;
  for (bool is_interrupted = true; is_interrupted; ++steps) {
    CAPTURE(steps);
    Members members(1, kind);
    FaultyDisk disk(members.disk(0));
    LaunchOptions options = backup.seed(members.options(0));
    options.disk = &disk;
    disk.set({.nth = steps + 1, .lasts = true});
    static_cast<void>(initialise(options));
    is_interrupted = disk.matched() > steps;
    members.disk(0).lose_power(steps, survivors);

    // A lone founder's first launch() would listen for seconds.
    const auto repeated = initialise(backup.seed(members.options(0)));
    REQUIRE((repeated || repeated.error() == Errc::already_exists));
    start_from(backup, members, {0});
    REQUIRE(members.read(0) == Commands{"old"});
  }
  CHECK(steps > 15);
}

TEST_CASE("A seed whose installation fails leaves no member, and can be repeated", "[backup]") {
  Backup backup(StateMachineKind::on_disk, "old");
  Members members(1, StateMachineKind::on_disk);
  const auto start_with = [&](const std::function<void(Seed&)>& change) {
    return outcome(members.start(0, with_changed_seed(backup.seed(members.options(0)), change)));
  };
  const auto throws = [](StateMachine&, const SnapshotMeta&) -> Result<std::string> {
    throw std::runtime_error("no luck");
  };
  const auto does_nothing = [](StateMachine&, const SnapshotMeta&) {
    return std::string("digest");
  };

  CHECK_THAT(start_with([&](Seed& seed) { seed.install = throws; }), Contains("no luck"));
  CHECK_THAT(start_with([&](Seed& seed) { seed.install = does_nothing; }), Contains("at index 0"));
  CHECK_THAT(start_with([](Seed& seed) { seed.last.index = Index{1}; }), Contains("from 2 to"));
  start_from(backup, members, {0});
  CHECK(members.read(0) == Commands{"old"});
}

TEST_CASE("A start without the seed after an interrupted one is refused, and changes nothing",
          "[backup]") {
  Backup backup(StateMachineKind::on_disk, "old");
  Members members(1, StateMachineKind::on_disk);
  const auto fail_after_install = [](Seed& seed) {
    seed.install = [install = seed.install](StateMachine& machine,
                                            const SnapshotMeta& meta) -> Result<std::string> {
      (void)install(machine, meta);
      return Errc::out_of_space;
    };
  };
  REQUIRE_FALSE(
      members.start(0, with_changed_seed(backup.seed(members.options(0)), fail_after_install)));

  CHECK_THAT(outcome(members.start(0, members.options(0))),
             Contains("repeat it with the same data"));
  start_from(backup, members, {0});
  CHECK(members.read(0) == Commands{"old"});
}

TEST_CASE("A damaged --initial-backup is refused before a log is created", "[backup]") {
  Members members(1, StateMachineKind::in_memory);
  const std::string text = "no backup, though it is long enough to be one";
  REQUIRE(storage::write_file_atomically(members.disk(0), "file", std::as_bytes(std::span(text))));
  LaunchOptions options = members.options(0);
  options.member.initial_backup = "file";

  CHECK(outcome(members.start(0, options)) ==
        "--initial-backup: file is not a raftkit backup file");
  CHECK_FALSE(members.disk(0).exists("/data/member/wal"));
}

TEST_CASE("The cluster ID depends on the seed's content and position", "[backup]") {
  Members members(4, StateMachineKind::in_memory);
  REQUIRE(initialise(with_existing_data(members.options(0), "a\n")));
  REQUIRE(initialise(with_existing_data(members.options(1), "a\n")));
  REQUIRE(initialise(with_existing_data(members.options(2), "b\n")));
  REQUIRE(initialise(with_existing_data(members.options(3), "a\n", {Term{1}, Index{3}})));

  std::set<ClusterId> clusters;
  for (const std::size_t self : {0U, 1U, 2U, 3U})
    clusters.insert(identity_of(members, self).cluster);
  CHECK(identity_of(members, 0).cluster == identity_of(members, 1).cluster);
  CHECK(clusters.size() == 3);
}

TEST_CASE("A seed may name the founders, and every release derives the same cluster ID",
          "[backup]") {
  Members members(1, StateMachineKind::in_memory);
  const auto found = [&](NodeId self) {
    return initialise(
        with_changed_seed(with_existing_data(members.options(0), "a\n"), [&](Seed& seed) {
          seed.founding = {ClusterId{0x1234},
                           self,
                           {{NodeId{7}, "", {"http://b:1"}}, {NodeId{5}, "", {"http://a:1"}}}};
        }));
  };

  CHECK_THAT(outcome(found(NodeId{6})), Contains("is not among the members"));
  REQUIRE(outcome(found(NodeId{7})) == "ok");
  CHECK(identity_of(members, 0).member == NodeId{7});
  CHECK(to_string(identity_of(members, 0).cluster) == "9a30cc952f9d1234");
  CHECK(found(NodeId{7}).error() == Errc::already_exists);
}

TEST_CASE("A member that has applied nothing writes no backup", "[backup]") {
  Members members(3, StateMachineKind::in_memory);
  REQUIRE(outcome(members.start(0, members.options(0))) == "ok");

  const auto written = members.back_up(0, members.disk(1), true);

  REQUIRE_FALSE(written);
  CHECK(written.error() == Errc::unavailable);
}

TEST_CASE("Destroying a backup task cancels it, even if the node never answers", "[backup]") {
  Members members(1, StateMachineKind::in_memory);
  boost::asio::io_context never_run;
  const auto instance = launch(never_run.get_executor(), members.options(0)).value();
  std::optional<Result<BackupInfo>> result;

  async_backup(instance->node(), "backup", {&members.disk(1)}, [&](Result<BackupInfo> written) {
    result = std::move(written);
  }).reset();

  REQUIRE((result && !*result));
  CHECK(result->error() == Errc::stopped);
}

}  // namespace raftkit::backup_test
