// The cluster time and the timers: rules T1 to T4 of docs/protocol.md.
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
  cluster[0].ask({}, "take 50000");
  cluster[0].ask({}, "renew 10000");

  cluster.pass(seconds(9));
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

}  // namespace raftkit::test::timers
