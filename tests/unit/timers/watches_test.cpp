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
                         group->engine().watch_budget().take_place({}, 0)});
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

TEST_CASE("Equal watches share their queries") {
  struct Counting final : Leases {
    explicit Counting(int& count) : queries(count) {}
    [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override {
      ++queries;
      return Leases::answer_query(question);
    }
    int& queries;
  };
  int queries = 0;
  LeasedCluster cluster(1, GENERATE(false, true));
  cluster[0].stop();
  cluster.machine = [&] { return std::make_unique<Counting>(queries); };
  cluster[0].start();
  cluster.pass(seconds(5));
  std::vector<Pending<Bytes>> watches;
  while (watches.size() < 500)
    watches.push_back(cluster[0].begin_watch({}, "state", "free"));
  cluster.pass(seconds(1));

  cluster[0].ask({}, "take 100000");

  for (const auto& each : watches)
    CHECK(must(cluster.get(each)).view() == "held");
  CHECK(queries < 10);
}

TEST_CASE("A host vouches for a watch only while it could see a change") {
  const bool is_placed = GENERATE(false, true);
  LeasedCluster cluster(3, is_placed);
  cluster[0].take_leadership({});
  Flag early;
  const auto first = cluster[2].begin_watch({}, "state", "free", &early);
  CHECK_FALSE(*early);
  cluster.pass(seconds(5));
  CHECK(*early);

  cluster.cut_off(cluster[2]);
  Flag late;
  const auto second = cluster[2].begin_watch({}, "state", "free", &late);
  cluster.pass(seconds(5));
  CHECK_FALSE((*early || *late));

  cluster.heal();
  cluster.pass(seconds(4));
  CHECK((*early || (!is_placed && first->has_value())));
}

TEST_CASE("A move of the leadership casts no doubt on a watch") {
  LeasedCluster cluster(3, GENERATE(false, true));
  Flag is_unchanged;
  const auto watch = cluster[2].begin_watch({}, "state", "free", &is_unchanged);
  cluster.pass(seconds(1));

  for (std::size_t step = 0; step < 100; ++step) {
    if (step % 30 == 0) cluster[step / 30 % 3].take_leadership({});
    cluster.pass(milliseconds(100));
    REQUIRE(*is_unchanged);
  }
}

TEST_CASE("The watches of one group leave memory for those of the others") {
  runtime::WatchBudget budget;
  std::vector<std::shared_ptr<void>> places;
  while (auto place = budget.take_place(GroupId{1}, (1 << 20) - 1'024))
    places.push_back(std::move(place));

  CHECK(places.size() == 129);
  CHECK(budget.take_place(GroupId{2}, 1 << 20) != nullptr);
  places.pop_back();
  places.push_back(budget.take_place(GroupId{1}, 0));
  CHECK(places.back() != nullptr);
  CHECK(budget.take_place(GroupId{1}, 0) == nullptr);
}

}  // namespace raftkit::test::watches
