// The cluster time, timers, watches and the work of leaders, through Service. tests/unit/timers has
// the rules of the first three, in virtual time.
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <vector>

#include "support/leases.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::cluster_time {

namespace {

constexpr std::uint64_t kDay = 86'400'000;

Bytes text(std::string_view words) {
  return Bytes::copy_of(words);
}

/// The clocks of its members stand still until the test moves them.
class Timed : public Services {
 public:
  explicit Timed(std::size_t founders) : Services(founders) {
    machine = [now = now](const auto&) {
      const auto clock = std::make_shared<ClusterClock>([now] { return now->load(); });
      return SessionStateMachine::create(std::make_unique<Leases>(), clock);
    };
  }

  Service& place(std::size_t number, ServiceOptions more = {}) {
    HostLaunchOptions options = host(number);
    options.placement = {.groups = 1, .replicas = 1};
    return start(number, options, std::move(more));
  }

  std::shared_ptr<std::atomic<std::uint64_t>> now = std::make_shared<std::atomic<std::uint64_t>>();
};

std::uint64_t time_of(const Replica& replica) {
  return std::stoull(ask(replica, "time"));
}

std::future<Result<Bytes>> begin_watch(const Replica& replica,
                                       std::string_view known,
                                       const CallLimits& limits = {}) {
  std::promise<Result<Bytes>> promise;
  auto future = promise.get_future();
  replica.watch(text("state"),
                text(known),
                limits,
                [promise = std::move(promise)](Result<Bytes> answer) mutable {
                  promise.set_value(std::move(answer));
                });
  return future;
}

/// Its query `slow` waits at a barrier.
class SlowQueries final : public Leases {
 public:
  explicit SlowQueries(Barrier& barrier) : barrier_(barrier) {}

  [[nodiscard]] bool answers_queries_in_parallel() const override { return true; }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override {
    if (question.view() == "slow") barrier_.pass();
    return question;
  }

 private:
  Barrier& barrier_;
};

}  // namespace

TEST_CASE("The leader replaces the stamp of a proposer", "[service][T1]") {
  Timed cluster(3);
  cluster.start_founders();
  const std::uint64_t before = time_of(cluster[0]);

  for (std::size_t each = 0; each < 3; ++each) {
    const detail::Awaited<ProposeResult> done;
    cluster[each].node()->async_propose(must(encode_plain_command(text("time"), kDay)), done);
    must(done.wait({}));
  }

  CHECK(time_of(cluster[0]) == before);
}

TEST_CASE("A timer ends a lease once, and wakes a watch", "[service][T4]") {
  const bool is_placed = GENERATE(false, true);
  Timed cluster(1);
  const Service& service = is_placed ? cluster.place(0) : cluster.start(0);
  CHECK(must(service.watch(text("state"), {})).view() == "free");
  CHECK(ask(service, "take 1000") == "granted");
  auto ended = begin_watch(service, "held");

  *cluster.now += 999;
  const CallLimits briefly{.timeout = std::chrono::milliseconds(200)};
  CHECK(error_of(service.watch(text("state"), text("held"), briefly)) == Errc::timed_out);
  *cluster.now += 1;

  CHECK(must(ended.get()).view() == "free");
  CHECK(must(service.query(text("counts"))).view() == "1 1 0");
}

TEST_CASE("A watch ends with its stop token, and with the service", "[service]") {
  const bool is_placed = GENERATE(false, true);
  Timed cluster(1);
  const Service& service = is_placed ? cluster.place(0) : cluster.start(0);
  std::stop_source stop;
  auto cancelled = begin_watch(service, "free", {.stop = stop.get_token()});
  auto left = begin_watch(service, "free");
  time_of(service);

  stop.request_stop();
  CHECK(error_of(cancelled.get()) == boost::asio::error::operation_aborted);
  cluster.stop(0);
  CHECK(error_of(left.get()) == Errc::stopped);
}

TEST_CASE("A watch that could not look does not say that nothing has changed", "[service]") {
  Timed cluster(3);
  const Service& alone = GENERATE(false, true) ? cluster.place(0) : cluster.start(0);

  const auto ended = alone.watch(text("state"), text("free"), {std::chrono::milliseconds(100)});

  CHECK(error_of(ended) == Errc::no_leader);
}

TEST_CASE("A second group is refused the clock of the first", "[service]") {
  Timed cluster(1);
  cluster.machine = [clock = make_cluster_clock()](const auto&) {
    return SessionStateMachine::create(std::make_unique<Leases>(), clock);
  };
  Service& host = cluster.start(0, cluster.host(0));
  must(host.start_replica(GroupId{1}, {host.founding_hosts()}));

  CHECK_THAT(message_of(host.start_replica(GroupId{2}, {host.founding_hosts()})),
             Catch::Contains("call make_cluster_clock() for each"));

  must(host.replica(GroupId{1}).stop());
  must(host.start_replica(GroupId{1}, {}));
  CHECK(ask(host.replica(GroupId{1}), "take 1000") == "granted");
}

TEST_CASE("Watches beyond their memory are refused until others have ended", "[service]") {
  Timed cluster(1);
  const Service& member = GENERATE(false, true) ? cluster.place(0) : cluster.start(0);
  time_of(member);
  std::stop_source stop;
  for (const char each : {'a', 'b', 'c', 'd'}) {
    const Bytes question = text(std::string(std::size_t{32} << 20, each));
    member.watch(question, text("0 0 0"), {.stop = stop.get_token()}, [](const auto&) {});
  }
  const auto refusal = [&] {
    return error_of(member.watch(text("state"), text("free"), {std::chrono::milliseconds(100)}));
  };

  wait_until([&] { return refusal() == Errc::overloaded; });
  stop.request_stop();
  wait_until([&] { return refusal() == Errc::timed_out; });
}

TEST_CASE("A parallel query holds up neither commands nor other queries", "[service]") {
  Barrier barrier;
  Timed cluster(1);
  cluster.machine = [&](const auto&) {
    return with_sessions(std::make_unique<SlowQueries>(barrier));
  };
  const Service& service = GENERATE(false, true) ? cluster.place(0) : cluster.start(0);
  auto slow = std::async(std::launch::async, [&] { return service.query(text("slow")); });
  barrier.await_arrival();

  CHECK(ask(service, "take 100000") == "granted");
  CHECK(must(service.query(text("fast"))).view() == "fast");
  barrier.open();
  CHECK(must(slow.get()).view() == "slow");
}

TEST_CASE("The leader's work begins on the whole state, and stops with the leadership",
          "[service]") {
  struct Run {
    Term term;
    std::string state;
    std::stop_token stop;
  };
  std::mutex mutex;
  std::vector<Run> runs;
  std::atomic<int> running = 0;
  ServiceOptions options;
  options.while_leading = [&](const Replica& replica, Term term, const std::stop_token& stop) {
    ++running;
    const auto state = replica.read_local<Leases>(
        [](const Leases& own) { return own.answer_query(text("state")).value(); });
    {
      const std::lock_guard lock(mutex);
      runs.push_back({term, state ? std::string(state->view()) : "", stop});
    }
    static_cast<void>(detail::sleep_unless(stop, 2 * kPatience));
    --running;
  };
  const auto latest_after = [&](Term term) {
    Run found;
    wait_until([&] {
      const std::lock_guard lock(mutex);
      if (!runs.empty()) found = runs.back();
      return found.term > term;
    });
    return found;
  };
  Timed cluster(3);
  for (std::size_t each = 0; each < 3; ++each)
    cluster.start(each, cluster.member(each), options);
  ask(cluster[0], "take 1000");
  const Term before = must(cluster[0].status()).term;
  const Run first = latest_after(Term{before.value - 1});

  must(cluster[cluster.await_leader()].transfer_leadership());

  CHECK(latest_after(first.term).state == "held");
  wait_until([&] { return first.stop.stop_requested(); });
  for (std::size_t each = 0; each < 3; ++each)
    cluster.stop(each);
  CHECK(running == 0);
}

TEST_CASE("A placed host does the work of its own groups only", "[service]") {
  std::atomic<int> calls = 0;
  ServiceOptions options;
  options.while_leading = [&](const Replica& replica, Term term, const std::stop_token&) {
    ++calls;
    static_cast<void>(replica.propose_in_term(term, text("take 1000")));
  };
  Timed cluster(1);

  CHECK(must(cluster.place(0, options).watch(text("state"), text("free"))).view() == "held");
  cluster.stop(0);
  CHECK(calls == 1);
}

TEST_CASE("The leader's work reaches the other groups", "[service]") {
  ServiceOptions options;
  options.while_leading = [](const Replica& own, Term, const std::stop_token& stop) {
    if (own.group() == GroupId{1})
      static_cast<void>(own.replica(GroupId{0}).propose(text("take 1000"), {.stop = stop}));
  };
  Timed cluster(1);
  HostLaunchOptions host = cluster.host(0);
  host.placement = {.groups = 2, .replicas = 1};

  const Service& service = cluster.start(0, host, options);

  CHECK(must(service.watch(text("state"), text("free"))).view() == "held");
  CHECK(must(service.replica(GroupId{1}).query(text("state"))).view() == "free");
}

}  // namespace raftkit::test::cluster_time
