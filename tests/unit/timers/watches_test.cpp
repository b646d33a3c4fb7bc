// The callers that wait until a query has another answer.
#include "unit/timers/leased_cluster.hpp"

namespace raftkit::test::watches {

TEST_CASE("A watch lets its group sleep, and ends with the change that a timer makes") {
  LeasedCluster cluster(3, GENERATE(false, true));
  CHECK(must(cluster.get(cluster[1].begin_watch({}, "state", ""))).view() == "free");
  cluster[0].ask({}, "take 100000");
  const auto ended = cluster[1].begin_watch({}, "state", "held");

  cluster.pass(seconds(99));
  CHECK(cluster.sleeps());
  CHECK_FALSE(ended->has_value());
  cluster.pass(seconds(2));

  CHECK(must(ended->value()).view() == "free");
}

TEST_CASE("A watcher is compared when it is parked, also if its question has one already") {
  LeasedCluster cluster(1);
  const auto first = cluster[0].begin_watch({}, "state", "free");
  cluster.pass(seconds(1));
  const auto group = cluster[0].replica({});
  const Bytes question = Bytes::copy_of("state");
  const Bytes outdated = Bytes::copy_of("held");
  std::optional<error_code> hint;

  group->watches().park(question,
                        {outdated,
                         nullptr,
                         [&](error_code why) { hint = why; },
                         group->engine().watch_budget().take_place(question, outdated)});
  cluster.pass(seconds(1));

  CHECK(hint == error_code());
  CHECK_FALSE(first->has_value());
  cluster[0].stop();
}

TEST_CASE("A replica that is cut off ends its watches") {
  LeasedCluster cluster(3);
  const auto watch = cluster[2].begin_watch({}, "state", "free");
  cluster.pass(seconds(5));

  cluster.cut_off(cluster[2]);

  CHECK(error_of(cluster.get(watch)) == Errc::no_leader);
}

TEST_CASE("A host without a replica watches and forwards, also through a move") {
  LeasedCluster cluster(1, true);
  VirtualHost& first = cluster[0];
  VirtualHost& second = cluster[1].start();
  second.ask({}, "time");
  REQUIRE(second.replica({}) == nullptr);
  const auto here = first.begin_watch({}, "state", "free");
  const auto there = second.begin_watch({}, "state", "free");
  const SessionId session{must(second.forward({}, OpenSession{})).index.value};

  must(first.change({.retired = {{first.id(), true}}}));
  cluster.await([&] { return first.replica({}) == nullptr; });
  const SessionCommand take{session, 1, 1, Bytes::copy_of("take 100000")};

  CHECK(must(first.forward({}, take)).result.view() == "granted");
  CHECK(must(second.forward({}, take)).result.view() == "granted");
  CHECK(must(cluster.get(here)).view() == "held");
  CHECK(must(cluster.get(there)).view() == "held");
  must(first.forward({}, CloseSession{session}));
  CHECK(error_of(first.forward({}, take)) == Errc::session_expired);
  CHECK(error_of(cluster.get(first.begin_watch(GroupId{9}, "", ""))) == Errc::not_found);
}

}  // namespace raftkit::test::watches
