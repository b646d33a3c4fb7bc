// The cluster time and the timers: rules T1 to T4 of docs/protocol.md.
#include <sstream>

#include "control/report.hpp"
#include "unit/timers/leased_cluster.hpp"

namespace raftkit::test::timers {

constexpr std::uint64_t kDay = 86'400'000;

std::uint64_t time_of(VirtualHost& host) {
  return std::stoull(host.ask({}, "time"));
}

TEST_CASE("The time of an idle group outlasts a restart of each member", "[T2]") {
  LeasedCluster cluster(3);
  const std::uint64_t before = time_of(cluster[0]);
  const SimTime began = cluster.now();
  cluster.pass(seconds(25));

  for (std::size_t each = 0; each < 3; ++each) {
    cluster[each].stop();
    must(cluster[each].start().start_replica({}, {}));
    cluster.pass(seconds(3));
  }

  const milliseconds counted(time_of(cluster[0]) - before);
  CHECK(std::abs((cluster.now() - began - counted) / milliseconds(1)) < 100);
}

TEST_CASE("A pause of more than 30 days causes no jump afterwards", "[T1]") {
  LeasedCluster cluster(1);
  const std::uint64_t before = time_of(cluster[0]);
  cluster.skipped_milliseconds += 45 * kDay;

  CHECK(time_of(cluster[0]) == before + 30 * kDay);
  CHECK(time_of(cluster[0]) < before + 30 * kDay + 100);
}

TEST_CASE("A timer ends a lease once, in time, and although its group sleeps", "[T4]") {
  LeasedCluster cluster(3, GENERATE(false, true));
  CHECK(cluster[0].ask({}, "take 200000") == "granted");

  cluster.pass(milliseconds(199'900));
  CHECK(cluster.sleeps());
  CHECK(cluster.peek("state") == "held");
  cluster.pass(milliseconds(300));

  CHECK(cluster.peek("counts") == "1 1 0");
}

TEST_CASE("An earlier deadline replaces the planned one in a group that sleeps", "[T4]") {
  LeasedCluster cluster(3);
  cluster[0].ask({}, "take 500000");
  cluster[0].ask({}, "renew 30000");

  cluster.pass(seconds(29));
  CHECK(cluster.sleeps());
  cluster.pass(seconds(2));

  CHECK(cluster.peek("counts") == "1 1 0");
}

TEST_CASE("The next leader ends a lease whose leader has died", "[T4]") {
  LeasedCluster cluster(3);
  cluster[0].ask({}, "take 10000");

  cluster.leader_of({}).kill();
  cluster.pass(seconds(11));

  CHECK(cluster.peek("counts") == "1 1 0");
}

TEST_CASE("A deadline after more than 30 days gets one command, and in time", "[T4]") {
  LeasedCluster cluster(1);
  CHECK(cluster[0].ask({}, "take " + std::to_string(50 * kDay)) == "granted");

  cluster.skipped_milliseconds += 30 * kDay;
  cluster.pass(seconds(61));
  CHECK(cluster.peek("state") == "held");
  cluster.skipped_milliseconds += 20 * kDay;
  cluster.pass(seconds(61));

  CHECK(cluster.peek("counts") == "1 1 0");
}

TEST_CASE("A lease of 30 days ends in a group whose only member is killed daily", "[T2]") {
  LeasedCluster cluster(1);
  cluster[0].ask({}, "take " + std::to_string(30 * kDay));

  int days = 0;
  for (; cluster.peek("state") == "held"; ++days) {
    REQUIRE(days < 60);
    for (int hours = 0; hours < 24; hours += 8) {
      cluster.skipped_milliseconds += kDay / 3;
      cluster.pass(seconds(61));
    }
    cluster[0].kill();
    must(cluster[0].start().start_replica({}, {}));
    cluster.pass(seconds(3));
  }

  CHECK(days >= 30);
}

TEST_CASE("The time is stored as the idle time doubles, and only for a deadline", "[T2]") {
  LeasedCluster cluster(1);
  const auto entries_within = [&](SimTime time) {
    const auto& own = cluster[0].replica({})->replica().driver();
    const Index before = own.applied_index();
    cluster.pass(time);
    return own.applied_index() - before;
  };
  CHECK(entries_within(seconds(100)) == 0);

  cluster[0].ask({}, "take 1000000");

  CHECK(entries_within(seconds(100)) == 6);
  cluster[0].ask({}, "time");
  CHECK(entries_within(seconds(5)) == 2);
}

TEST_CASE("The time is stored although the level does not allow the timed command", "[T2]") {
  struct Newer final : Leases {
    [[nodiscard]] CommandVersions command_versions() const override {
      return {.newest = 2,
              .of = [](const Bytes& command) { return command.view() == "end" ? 2U : 0U; }};
    }
  };
  LeasedCluster cluster(1);
  cluster[0].stop();
  cluster.machine = [] { return std::make_unique<Newer>(); };
  cluster.tune = [](NodeOptions& node) { node.held_level = 0; };
  cluster[0].start();
  cluster.pass(seconds(5));
  cluster[0].ask({}, "take 60000");
  const auto& own = cluster[0].replica({})->replica().driver();
  cluster.pass(seconds(1));
  const Index before = own.applied_index();

  cluster.pass(seconds(9));
  CHECK(own.applied_index() - before == 3);

  cluster.pass(seconds(90));
  CHECK(cluster[0].replica({})->timer().overdue() / 1'000 == 40);
}

/// All its timers have one deadline. `take COUNT NAMED` sets them, and each timed command ends one.
class Burst final : public Leases {
 public:
  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {
    for (const Command& each : commands) {
      std::istringstream words{std::string(each.payload.view())};
      std::string verb;
      if (words >> verb && verb == "take") words >> left_ >> are_named_;
      if (verb == "end") --left_;
    }
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    if (left_ == 0) return std::nullopt;
    return TimedCommand{1, Bytes::copy_of(are_named_ ? "end " + std::to_string(left_) : "end")};
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& /*question*/) const override {
    return Bytes::copy_of(std::to_string(left_));
  }

 private:
  int left_ = 0;
  bool are_named_ = false;
};

TEST_CASE("Due timers fire without a pause, unless one command repeats itself", "[T4]") {
  const bool are_named = GENERATE(false, true);
  VirtualCluster cluster(1);
  cluster.machine = [] { return std::make_unique<Burst>(); };
  cluster.placement.reset();
  cluster.found("time");

  cluster[0].ask({}, are_named ? "take 2000 1" : "take 2000 0");
  cluster.pass(seconds(40));

  const int left = std::stoi(must(cluster[0].query({}, "left")));
  CHECK((are_named ? left == 0 : left > 500 && left < 1'000));
  const control::HostReport report =
      control::report_of(cluster[0].manager().engine(), &cluster[0].manager(), nullptr);
  CHECK(std::ranges::count(report.details.findings,
                           control::Code::timer_overdue,
                           &control::Finding::code) == (are_named ? 0 : 1));
}

}  // namespace raftkit::test::timers
