// Questions about leases, and which member answers them.
#include "rpc/leases/lease_keeper.hpp"

#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>

#include "../kvstore/machine.hpp"

namespace kvstore::test {

namespace {

using raftkit::Bytes;
using raftkit::Errc;
using raftkit::NodeId;
using raftkit::Term;

constexpr NodeId kFollower{1};
constexpr NodeId kLeader{2};
constexpr std::chrono::milliseconds kElectionTimeout{200};

/// A member as the test says.
class TestReplica final : public Replica {
 public:
  explicit TestReplica(NodeId id) { now.id = id; }

  void propose(Bytes /*command*/, ProposeDone done) override { done(Errc::not_supported, {}); }
  void read_index(ReadDone done) override {
    if (during_read) during_read();
    if (is_slow) return reads.push_back(std::move(done));
    done({});
  }
  void request(NodeId to, Bytes request, RequestDone done) override {
    asked.push_back(to);
    answer(request, std::move(done));
  }
  [[nodiscard]] raftkit::NodeStatus status() const override { return now; }

  raftkit::NodeStatus now;
  std::function<void()> during_read;
  bool is_slow = false;  // reads wait in `reads`
  std::vector<ReadDone> reads;
  std::function<void(const Bytes&, RequestDone)> answer;
  std::vector<NodeId> asked;
};

/// With a lease, of which all members know.
class LeaseMember {
 public:
  LeaseMember(boost::asio::io_context& io, NodeId id, std::chrono::milliseconds timeout)
      : replica(id), keeper(io, replica, lessor_, {timeout, kElectionTimeout, nullptr}) {
    must(machine_.grant(7, 10));
  }

  /// The leader finds lease `id` expired, and its log takes nothing.
  void begin_to_end(std::int64_t id) {
    must(machine_.grant(id, 1));
    now_ += std::chrono::seconds(1);
    REQUIRE(lessor_->take_expired().ids == std::vector{id});
  }
  void resign() { lessor_->follow(); }
  void lead(Term term) {
    lessor_->lead(term);
    replica.now.leader = replica.now.id;
    replica.now.role = raftkit::Role::leader;
    replica.now.term = term;
  }

 private:
  Machine machine_;
  lease::Clock::time_point now_;
  std::shared_ptr<lease::Lessor> lessor_ =
      lease::Lessor::open(*machine_, {.now = [this] { return now_; }}).value();

 public:
  TestReplica replica;
  LeaseKeeper keeper;
};

/// A follower that a client asks, and the leader that it knows.
struct Pair {
  explicit Pair(std::chrono::milliseconds timeout = kElectionTimeout)
      : follower(io, kFollower, timeout), leader(io, kLeader, timeout) {
    leader.lead(Term{3});
    follower.replica.now.leader = kLeader;
    follower.replica.answer = [this](const Bytes& request, const Replica::RequestDone& done) {
      MemberRequest asked;
      REQUIRE(parse(request.span(), asked));
      most_in_flight = std::max(most_in_flight, ++in_flight);
      const auto tell = [this, done](const raftkit::Result<Bytes>& reply) {
        --in_flight;
        reply ? done({}, *reply) : done(reply.error().code(), {});
      };
      leader.keeper.answer(asked.leases(), tell);
    };
  }

  void renew(std::int64_t id, LeaseKeeper::Done done) {
    LeaseQuestion question;
    question.set_id(id);
    question.set_renews(true);
    follower.keeper.ask(question, std::move(done));
  }
  raftkit::Result<LeaseAnswer> ask(std::int64_t id) {
    std::optional<raftkit::Result<LeaseAnswer>> told;
    renew(id, [&](const auto& answer) { told.emplace(answer); });
    io.restart();
    io.run();
    return told.value();
  }

  int in_flight = 0;
  int most_in_flight = 0;
  boost::asio::io_context io{1};
  LeaseMember follower;
  LeaseMember leader;
};

}  // namespace

TEST_CASE("A follower has the leader answer", "[kvstore][lease]") {
  Pair members;
  CHECK(members.ask(7)->ttl() == 10);
  CHECK(members.ask(8)->ttl() == -1);
  CHECK(members.follower.replica.asked == std::vector{kLeader, kLeader});
}

TEST_CASE("Questions that wait for others share one request, and keep their order",
          "[kvstore][lease]") {
  Pair members;
  LeaseQuestion question;
  question.set_id(7);
  std::vector<int> order;
  for (const int number : {1, 2})
    members.follower.keeper.ask_with_others(
        question, [&order, number](const auto&) { order.push_back(number); });
  const auto last = GENERATE(&LeaseKeeper::ask, &LeaseKeeper::ask_with_others);
  (members.follower.keeper.*last)(question, [&order](const auto&) { order.push_back(3); });

  members.io.run();

  CHECK(order == std::vector{1, 2, 3});
  CHECK(members.follower.replica.asked.size() == 1);
}

TEST_CASE("A renewal waits for others in proportion to its TTL", "[kvstore][lease]") {
  using std::chrono::seconds;
  CHECK(LeaseKeeper::longest_wait(seconds(2)).count() == 20);
  CHECK(LeaseKeeper::longest_wait(seconds::max()).count() == 300);

  Pair members;
  for (const std::int64_t id : {7, 8}) {  // The follower does not know how short lease 8 is.
    LeaseQuestion question;
    question.set_id(id);
    members.follower.keeper.ask_with_others(question, [](const auto&) {});
  }
  boost::asio::steady_timer half_of_the_wait(members.io, std::chrono::milliseconds(50));
  half_of_the_wait.async_wait([&](auto) {
    boost::asio::post(members.io, [&] { CHECK(members.follower.replica.asked.size() == 1); });
  });
  members.io.run();
}

TEST_CASE("A leader that cannot be reached at first is asked again", "[kvstore][lease]") {
  Pair members;
  const auto answer = members.follower.replica.answer;
  members.follower.replica.answer = [&](const Bytes& request, const Replica::RequestDone& done) {
    const bool is_first = members.follower.replica.asked.size() == 1;
    is_first ? done(Errc::peer_unreachable, {}) : answer(request, done);
  };
  CHECK(members.ask(7)->ttl() == 10);
  CHECK(members.follower.replica.asked.size() == 2);
}

TEST_CASE("A member does not wait for a leader for ever", "[kvstore][lease]") {
  Pair members;
  members.follower.replica.now.leader.reset();
  CHECK(members.ask(7).error() == Errc::no_leader);
}

TEST_CASE("A leader that was replaced while it answered promises nothing", "[kvstore][lease]") {
  Pair members;
  members.leader.replica.during_read = [&] { members.leader.replica.now.term = Term{4}; };
  CHECK(members.ask(7).error() == Errc::timed_out);
}

TEST_CASE("A burst of renewals waits at the follower, and none is refused", "[kvstore][lease]") {
  Pair members;
  int rounds = 0;
  members.leader.replica.during_read = [&] { ++rounds; };
  int renewed = 0;
  const auto count = [&](const auto& answer) { renewed += answer && answer->ttl() == 10 ? 1 : 0; };
  for (int i = 0; i < 20'000; ++i)
    members.renew(7, count);

  members.io.run();

  CHECK(renewed == 20'000);
  CHECK(members.most_in_flight == 16);
  CHECK(rounds <= 20);
  CHECK(members.follower.replica.asked.size() <= 99);
}

TEST_CASE("A renewal that waits for the log does not hold up its batch", "[kvstore][lease]") {
  Pair members;
  members.leader.begin_to_end(8);
  bool is_told = false;
  members.renew(8, [&](const auto& answer) { is_told = answer.has_value(); });
  CHECK(members.ask(7)->ttl() == 10);
  CHECK_FALSE(is_told);
  members.leader.resign();
}

TEST_CASE("A leader that is slower than a request goes on with its answer", "[kvstore][lease]") {
  Pair members(std::chrono::seconds(5));
  TestReplica& leader = members.leader.replica;
  leader.is_slow = true;
  const bool ends_before_repetition = GENERATE(true, false);
  const auto answer = members.follower.replica.answer;
  // Only the first read ever ends, and only when its question comes for the third time.
  members.follower.replica.answer = [&](const Bytes& request, const Replica::RequestDone& done) {
    const bool is_third = members.follower.replica.asked.size() == 3;
    if (is_third && ends_before_repetition) leader.reads.front()({});
    answer(request, done);
    if (is_third && !ends_before_repetition) leader.reads.front()({});
  };
  CHECK(members.ask(7).value().ttl() == 10);
  CHECK(leader.reads.size() == 1);
}

TEST_CASE("A late answer is not given to a later renewal of the same lease", "[kvstore][lease]") {
  Pair members;
  TestReplica& leader = members.leader.replica;
  leader.is_slow = true;
  CHECK(members.ask(7).error() == Errc::timed_out);
  leader.reads.front()({});
  CHECK(members.ask(7).error() == Errc::timed_out);
}

}  // namespace kvstore::test
