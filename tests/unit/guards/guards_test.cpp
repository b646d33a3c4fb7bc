// The table of guards: each mistake of an embedder or an operator, on each way to start a member.
#include <atomic>
#include <filesystem>
#include <optional>
#include <stdexcept>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/guards/deployment.hpp"

namespace raftkit::test::guards {

namespace {

/// Applies nothing, and says what it is told to.
class Claiming final : public InertMachine {
 public:
  Claiming(StateMachineKind kind, std::optional<Index> index)
      : InertMachine(kind), applied(index) {}
  Result<Index> applied_index() override {
    return applied ? *applied : StateMachine::applied_index();
  }

  std::optional<Index> applied;
};

class Throwing final : public LogSink, public MetricsSink, public PeerMetricsSink {
 public:
  [[nodiscard]] bool enabled(LogLevel /*level*/) const override { return true; }
  void write(const LogRecord& /*record*/) override { fail(); }
  void add(CounterMetric /*counter*/, std::uint64_t /*amount*/) override { fail(); }
  void set(GaugeMetric /*gauge*/, std::uint64_t /*value*/) override { fail(); }
  void observe(HistogramMetric /*histogram*/, double /*seconds*/) override { fail(); }
  void set_host_gauge(HostGaugeMetric /*gauge*/, std::uint64_t /*value*/) override { fail(); }
  std::unique_ptr<PeerMetricsSink> open_peer(NodeId /*self*/, NodeId /*peer*/) override {
    return std::make_unique<Throwing>();
  }
  void add(PeerCounterMetric /*counter*/, std::uint64_t /*amount*/) override { fail(); }
  void set_active(bool /*is_active*/) override { fail(); }
  void observe_round_trip(double /*seconds*/) override { fail(); }

  static void fail() { throw std::runtime_error("broken"); }
};

void claim(Setup& setup, StateMachineKind kind, std::optional<Index> applied) {
  setup.machine = [=] { return std::make_unique<Claiming>(kind, applied); };
}

/// On a host, the error must name the group, and must not advise emptying the directory of all.
void check_refused(const Deployment& group,
                   const Result<void>& started,
                   Errc code,
                   const std::string& words) {
  REQUIRE_FALSE(started);
  const std::string message = started.error().message();
  CHECK_THAT(message, Catch::Contains(words));
  CHECK(started.error() == code);
  if (group.is_hosted())
    CHECK_THAT(message, Catch::Contains("group 7") && !Catch::Contains("empty data directory"));
}

void check_rival_is_reported(Deployment& group) {
  // A hosted replica without a quorum does not contact its peers until it gets a request.
  group.node(2).async_read_index([](error_code, Index) {});
  const std::string refusal = group.is_hosted() ? "founders_differ" : "peer_rejected";
  CHECK(eventually([&] { return group.log(0).has(refusal) && group.log(2).has(refusal); }));
}

void check_waits(Deployment& group, std::size_t member, const Setup& setup) {
  REQUIRE(group.start(member, setup));
  CHECK(eventually([&] { return group.log(member).has("verdict_stands"); }));
  CHECK(group.node(member).status().has_verdict);
}

// --- the rows

void founders_differ(Deployment& group, Setup& setup) {
  setup.tune = [](NodeOptions& options) { options.await_initial_members = false; };
  Setup other = setup;
  if (setup.has_witness) {
    other.has_witness = false;
  } else {
    other.founders = 5;
  }
  REQUIRE(group.start(0, setup));
  REQUIRE(group.start(1, setup));
  REQUIRE(group.commits(0, "a"));
  REQUIRE_FALSE(outcome_of([&](auto done) { group.node(0).async_snapshot(done); }));
  REQUIRE(group.start(0, setup));
  // Only the member that has restarted from its snapshot is left to refuse the rival.
  group.stop(1);

  if (const auto started = group.start(2, other); !started)
    return check_refused(group,
                         started,
                         Errc::cluster_mismatch,
                         setup.has_witness ? "--initial-witnesses" : "--initial-cluster");

  check_rival_is_reported(group);
  REQUIRE(group.start(1, setup));
  CHECK(group.commits(0, "b"));
  CHECK(group.node(2).status().last == Index{1});
}

void founders_are_wiped(Deployment& group, Setup& setup) {
  group.found(setup);
  REQUIRE(group.commits(0, "a"));
  group.wipe(1);
  group.wipe(2);

  if (const auto started = group.start(1, setup); !started)
    return check_refused(group, started, Errc::store_mismatch, "already been bootstrapped");
  REQUIRE(group.start(2, setup));

  CHECK(group.failure(1) == Errc::store_mismatch);
  CHECK(group.failure(2) == Errc::store_mismatch);
  group.stop(0);
  check_waits(group, 1, setup);
  check_waits(group, 2, setup);

  setup.tune = [](NodeOptions& options) { options.withdraw_verdict = true; };
  REQUIRE(group.start(1, setup));
  REQUIRE(group.start(2, setup));
  CHECK(group.commits(1, "b"));
}

void store_is_mistyped(Deployment& group, Setup& setup) {
  group.found(setup);
  group.use_store(2, 1);
  REQUIRE(group.start(2, setup));
  REQUIRE(group.failure(2) == Errc::store_mismatch);

  group.use_store(2, 0);

  REQUIRE(group.start(2, setup));
  REQUIRE(eventually([&] { return !group.node(2).status().has_verdict; }));
  group.stop(1);
  CHECK(group.commits(0, "a"));
}

void forcing_fails(Deployment& group, Setup& setup) {
  group.found(setup);
  Setup forced = setup;
  forced.forces = true;
  claim(forced, StateMachineKind::on_disk, Index{1'000});

  check_refused(group, group.start(0, forced), Errc::corrupt_data, "the log ends at");

  REQUIRE(group.start(0, setup));
  REQUIRE(group.commits(0, "a"));
  CHECK(group.node(0).status().membership->voters.size() == 3);
}

void old_copy_is_started(Deployment& group, Setup& setup) {
  // Only the leader that got the acknowledgement can notice the loss, so it must stay.
  setup.tune = [](NodeOptions& options) { options.check_quorum = false; };
  group.found(setup);
  group.stop(2);
  const std::string copy = group.directory(2) + ".copy";
  std::filesystem::copy(group.directory(2), copy, std::filesystem::copy_options::recursive);
  REQUIRE(group.commits(0, "a"));
  const std::size_t leader = group.node(0).status().role == Role::leader ? 0 : 1;
  REQUIRE(group.start(2, setup));
  REQUIRE(eventually([&] { return group.node(2).status().published; }));
  group.stop(1 - leader);
  REQUIRE(group.commits(leader, "b"));
  group.stop(2);
  std::filesystem::remove_all(group.directory(2));
  std::filesystem::rename(copy, group.directory(2));

  REQUIRE(group.start(2, setup));

  CHECK(group.failure(2) == Errc::corrupt_data);
  group.stop(leader);
  check_waits(group, 2, setup);

  REQUIRE(group.start(leader, setup));
  CHECK(group.commits(leader, "c"));
  CHECK(eventually([&] { return !group.node(2).status().has_verdict; }));
}

void run_old_members(Deployment& group, const Setup& setup) {
  REQUIRE(group.start(2, setup));
  if (group.path() == Path::launch) {
    CHECK(group.failure(2) == Errc::history_mismatch);
    return;
  }
  for (int election = 0; election < 3; ++election) {
    REQUIRE(group.start(1, setup));
    REQUIRE(group.commits(1, "old"));
  }
}

void old_members_return(Deployment& group, Setup& setup) {
  group.found(setup);
  for (const std::size_t member : {0U, 1U, 2U})
    group.stop(member);
  Setup forced = setup;
  forced.forces = true;
  if (setup.has_witness) CHECK_FALSE(group.start(2, forced));
  REQUIRE(group.start(0, forced));
  REQUIRE(group.commits(0, "new"));
  // With a voter that never runs, the survivor stays without a leader of its own.
  const MembershipChange change{
      .steps = {{MemberOperation::make_voter, {.id = NodeId{99}, .peer_urls = {group.url(4)}}}}};
  REQUIRE_FALSE(
      outcome_of([&](auto done) { group.node(0).async_change_membership(change, done); }));
  REQUIRE(group.start(0, setup));
  const Term term = group.node(0).status().term;

  run_old_members(group, setup);

  CHECK(group.node(0).status().term == term);
  CHECK_FALSE(group.node(0).status().leader);
  CHECK_FALSE(group.node(0).status().failure);
  CHECK(group.machine(0).text() == "new");
}

/// Its snapshots claim more space than any disk has.
class HugeMachine final : public InertMachine {
 public:
  HugeMachine() : InertMachine(StateMachineKind::on_disk) {}
  Result<Index> applied_index() override { return Index{0}; }
  void async_sync(std::function<void(Result<Index>)> done) override { done(Index{1'000'000}); }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return std::make_unique<Source>(meta);
  }

 private:
  class Source final : public SnapshotSource {
   public:
    explicit Source(SnapshotMeta meta) : meta_(std::move(meta)) {}
    [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
    [[nodiscard]] std::uint64_t state_bytes() const override { return ~std::uint64_t{0}; }
    Result<std::size_t> read(std::span<std::byte> /*buffer*/) override { return std::size_t{0}; }

   private:
    SnapshotMeta meta_;
  };
};

void snapshot_is_too_large(Deployment& group, Setup& setup) {
  setup.machine = [] { return std::make_unique<HugeMachine>(); };
  setup.tune = [](NodeOptions& options) {
    options.retained_entries = options.retained_bytes = 0;
    options.await_initial_members = false;
  };
  for (const std::size_t member : {0U, 1U})
    REQUIRE(group.start(member, setup));
  for (const std::size_t member : {0U, 1U}) {
    REQUIRE(group.commits(member, "a"));
    REQUIRE_FALSE(outcome_of([&](auto done) { group.node(member).async_snapshot(done); }));
  }

  REQUIRE(group.start(2, setup));

  CHECK(eventually([&] { return group.log(2).has("snapshot_no_space"); }));
  CHECK_FALSE(group.node(2).status().failure);
}

void callbacks_throw(Deployment& group, Setup& setup) {
  setup.log = std::make_shared<Throwing>();
  setup.metrics = std::make_shared<Throwing>();
  setup.tune = [](NodeOptions& options) {
    options.answer = [](NodeId, const Bytes&, const auto&) { Throwing::fail(); };
  };
  group.found(setup);

  CHECK(group.commits(0, "a"));
  Node& node = group.node(2);
  CHECK(outcome_of([&](auto done) { node.async_request(node.status().id, {}, done); }) ==
        Errc::state_machine_failed);
}

void kind_contradicts_index(Deployment& group, Setup& setup) {
  setup.founders = 1;
  claim(setup, StateMachineKind::on_disk, std::nullopt);
  check_refused(
      group, group.start(0, setup), Errc::state_machine_failed, "implement applied_index()");

  claim(setup, StateMachineKind::in_memory, Index{0});
  group.found(setup);
  REQUIRE(group.commits(0, "a"));
  claim(setup, StateMachineKind::in_memory, group.node(0).status().applied);
  check_refused(group, group.start(0, setup), Errc::state_machine_failed, "applied again");
}

void seed_is_corrected(Deployment& group, Setup& setup) {
  setup.founders = 1;
  claim(setup, StateMachineKind::on_disk, Index{0});
  bool stores_index = false;
  setup.seed = [&] {
    return Seed{.install = [&](StateMachine& machine, const SnapshotMeta& meta) {
      if (stores_index) dynamic_cast<Claiming&>(machine).applied = meta.last.index;
      return std::string("digest");
    }};
  };
  check_refused(group, group.start(0, setup), Errc::state_machine_failed, "must store the index");
  stores_index = true;
  group.found(setup);
  CHECK_FALSE(group.log(0).has("founding_ignored"));

  // The state is lost now, and the seed does not bring it back.
  check_refused(group, group.start(0, setup), Errc::corrupt_data, "cannot continue");
  if (group.is_hosted()) CHECK(group.log(0).has("founding_ignored"));
}

void reads_pile_up(Deployment& group, Setup& setup) {
  setup.founders = 1;
  setup.tune = [](NodeOptions& options) {
    options.max_pending_reads = 1;
    options.request_timeout = std::chrono::milliseconds(500);
  };
  group.found(setup);
  Barrier& barrier = group.machine(0).barrier;
  std::atomic<int> calls = 0;
  const auto read = [&](auto done) {
    group.node(0).async_read(
        [&] {
          barrier.pass();
          return ++calls;
        },
        done);
  };
  barrier.shut();
  read([](error_code, int) {});
  barrier.await_waiting(1);

  CHECK(outcome_of(read) == Errc::timed_out);
  CHECK(outcome_of(read) == Errc::overloaded);

  barrier.open();
  CHECK(eventually([&] { return !outcome_of(read); }));
  CHECK(calls == 2);
}

void command_exceeds_transport(Deployment& group, Setup& setup) {
  setup.founders = 1;
  setup.tune = [](NodeOptions& options) {
    options.max_command_bytes = 100 << 20;
    options.max_uncommitted_bytes = 200 << 20;
  };
  group.found(setup);

  CHECK(group.log(0).has("limit_lowered"));
  CHECK(group.propose(0, std::string(TcpTransportOptions().max_message_bytes, 'x')) ==
        Errc::command_too_large);
}

void member_lacks_host(Deployment& group, Setup& setup) {
  group.found(setup);

  CHECK(outcome_of([&](auto done) { group.node(0).async_add_witness(group.url(3), done); }) ==
        Errc::invalid_argument);
  CHECK(outcome_of([&](auto done) { group.node(0).async_add_learner(group.url(3), done); }) ==
        Errc::invalid_argument);
}

void apply_throws(Deployment& group, Setup& setup) {
  setup.founders = 1;
  group.found(setup);
  const Index index = group.node(0).status().last + 1;
  group.machine(0).throws = true;

  CHECK(group.propose(0, "a"));

  CHECK_THAT(group.failure(0).message(), Catch::Contains("index " + to_string(index)));
  if (!group.is_hosted()) return;
  REQUIRE(eventually([&] { return group.host(0).status().failed.size() == 1; }));
  CHECK(group.host(0).status().failed.front().index == index);
  outcome_of([&](auto done) { group.node(0).async_stop(done); });
  REQUIRE(
      outcome_of<Result<void>>([&](auto done) { group.host(0).async_erase_group(kGroup, done); }));
  CHECK(group.host(0).status().failed.empty());
}

struct Row {
  const char* rule;
  void (*check)(Deployment&, Setup&);
  bool concerns_witnesses;
  std::set<Path> exempt = {};  ///< they do not have the option, or the mistake cannot be made there
};

}  // namespace

TEST_CASE("Every guard holds on every path", "[guards]") {
  const std::vector<Row> rows = {
      {"founders that differ refuse each other", founders_differ, true},
      {"wiped founders wait for an operator", founders_are_wiped, true},
      {"a wrong store ID can be corrected",
       store_is_mistyped,
       false,
       {Path::launch, Path::launch_host}},
      {"a replica that cannot start is not forced",
       forcing_fails,
       false,
       {Path::node, Path::launch}},
      {"a member that has lost entries waits until it has them again", old_copy_is_started, true},
      {"a forced group ignores its old members", old_members_return, true, {Path::node}},
      {"a snapshot that does not fit is refused", snapshot_is_too_large, false},
      {"no callback's exception escapes", callbacks_throw, true},
      {"kind() must agree with applied_index()", kind_contradicts_index, false},
      {"a seed is checked before it is stored", seed_is_corrected, false, {Path::node}},
      {"waiting reads have a bound and a timeout", reads_pile_up, false},
      {"a command must fit the transport", command_exceeds_transport, false, {Path::launch}},
      {"a new replica needs a host", member_lacks_host, false, {Path::node, Path::launch}},
      {"a failure names its entry", apply_throws, false}};
  const std::map<Path, std::string> paths = {{Path::node, "Node"},
                                             {Path::launch, "launch"},
                                             {Path::host, "Host"},
                                             {Path::launch_host, "launch_host"}};

  for (const Row& row : rows) {
    for (const auto& [path, name] : paths) {
      for (const bool has_witness : {false, true}) {
        if (row.exempt.contains(path) || (has_witness && !row.concerns_witnesses)) continue;
        SECTION(name + (has_witness ? " with a witness: " : ": ") + row.rule) {
          Deployment group(path);
          Setup setup{.has_witness = has_witness};
          row.check(group, setup);
        }
      }
    }
  }
}

}  // namespace raftkit::test::guards
