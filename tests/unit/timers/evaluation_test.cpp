// How a replica asks its state machine the questions of the parked watches.
#include "unit/timers/leased_cluster.hpp"

namespace raftkit::test::evaluation {

constexpr std::uint64_t kMillisecond = 1'000'000;

/// Answers each question with the lease's state, which `padding` makes longer.
struct Asked final : Leases {
  Asked(int& count, std::size_t bytes) : queries(count), padding(bytes) {}
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override {
    ++queries;
    const bool is_free = Leases::answer_query(Bytes::copy_of("state"))->view() == "free";
    if (is_free) return Bytes();
    if (question.view() == "bad") return Error(Errc::invalid_argument, "it is held");
    return Bytes::copy_of(std::string(padding, 'h'));
  }
  int& queries;
  std::size_t padding;
};

class Evaluating : public LeasedCluster {
 public:
  Evaluating(bool is_placed, std::size_t padding) : LeasedCluster(1, is_placed) {
    host().stop();
    machine = [this, padding] { return std::make_unique<Asked>(queries, padding); };
    host().start();
    pass(seconds(5));
    host().ask({}, "time");
  }
  VirtualHost& host() { return (*this)[0]; }
  [[nodiscard]] bool has_parked() { return !host().replica({})->watches().is_empty(); }

  int queries = 0;
};

TEST_CASE("The queries of watches get a twentieth of the time, and a slow one costs a second") {
  runtime::WatchBudget budget;
  const std::uint64_t now = 5'000 * kMillisecond;

  budget.charge(now, 6 * kMillisecond);
  CHECK(budget.allows_queries(now));
  budget.charge(now, 6 * kMillisecond);
  CHECK_FALSE(budget.allows_queries(now));
  CHECK_FALSE(budget.allows_queries(now + 100 * kMillisecond));
  budget.tick();
  CHECK(budget.allows_queries(now + 100 * kMillisecond));

  budget.charge(now, 10'000 * kMillisecond);
  CHECK(budget.allows_queries(now + 800 * kMillisecond));
}

TEST_CASE("Each of many distinct questions is asked once for a batch, and wakes its caller") {
  Evaluating cluster(GENERATE(false, true), GENERATE(1U, 300'000U));
  std::vector<Pending<Bytes>> watches;
  while (watches.size() < 300)
    watches.push_back(cluster.host().begin_watch({}, std::to_string(watches.size()), ""));
  const auto failing = cluster.host().begin_watch({}, "bad", "");
  cluster.pass(seconds(3));
  cluster.queries = 0;

  cluster.host().ask({}, "time");
  cluster.pass(seconds(3));
  CHECK(cluster.queries == 301);
  cluster.host().ask({}, "take 100000");

  CHECK(std::ranges::all_of(watches,
                            [&](const auto& each) { return !must(cluster.get(each)).empty(); }));
  CHECK(message_of(cluster.get(failing)) == "it is held");
  CHECK_FALSE(cluster.has_parked());
}

TEST_CASE("A state machine that hangs gets one job for its watches, and no more") {
  Evaluating cluster(false, 1);
  const auto first = cluster.host().begin_watch({}, "a", "");
  cluster.pass(seconds(1));
  runtime::Group& group = *cluster.host().replica({});
  cluster.host().troubles.is_stuck = true;
  cluster.queries = 0;

  for (int each = 0; each < 10; ++each) {
    group.in_strand([&group] { group.watches().on_applied(); });
    cluster.pass(milliseconds(100));
  }
  cluster.host().troubles.is_stuck = false;
  cluster.pass(seconds(1));

  CHECK(cluster.queries == 2);
}

TEST_CASE("A parked request ends soon after its caller has left") {
  const bool is_placed = GENERATE(false, true);
  Evaluating cluster(is_placed, 1);
  std::vector<std::stop_source> stop(1);
  runtime::WatchCall call{{},
                          Bytes::copy_of("a"),
                          {},
                          {with_limits({.stop = stop[0].get_token()}, [](const Result<Bytes>&) {}),
                           cluster.host().manager().executor(),
                           detail::Effect::read}};
  is_placed ? cluster.host().placement().watch(std::move(call), seconds(30))
            : cluster.host().replica({})->watches().watch(std::move(call));
  cluster.pass(seconds(200));
  CHECK(cluster.has_parked());
  CHECK(cluster.sleeps());

  stop[0].request_stop();

  cluster.pass(seconds(3));
  CHECK_FALSE(cluster.has_parked());
}

TEST_CASE("A stop ends the watches") {
  Evaluating cluster(GENERATE(false, true), 1);
  const auto watch = cluster.host().begin_watch({}, "a", "");
  cluster.pass(seconds(1));

  cluster.host().stop();

  CHECK(error_of(watch->value()) == Errc::stopped);
}

TEST_CASE("A follower that its leader does not hear misses no change") {
  const bool is_placed = GENERATE(false, true);
  LeasedCluster cluster(3, is_placed);
  cluster[0].take_leadership({});
  const auto watch = cluster[2].begin_watch({}, "state", "free");
  cluster.pass(seconds(5));
  cluster.mute(cluster[2], cluster[0]);
  cluster.pass(seconds(15));

  cluster[0].ask({}, "take 1000000");

  const Result<Bytes> ended = cluster.get(watch);
  CHECK((ended ? ended->view() == "held" : !is_placed && ended.error() == Errc::no_leader));
}

}  // namespace raftkit::test::evaluation
