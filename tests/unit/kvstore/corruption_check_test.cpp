// Members that compare what they hold, without a network between them.
#include "maintenance/corruption_check.hpp"

#include <deque>
#include <map>

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "maintenance/hash_exchange.hpp"
#include "rpc/alarms.hpp"
#include "rpc/propose.hpp"
#include "support/log_lines.hpp"

namespace kvstore::test {

namespace {

using raftkit::Errc;
using raftkit::NodeId;
using raftkit::Result;

/// A member that always has caught up, and whose cluster the test plays.
class Caught final : public Replica {
 public:
  Caught(NodeId id, raftkit::MembershipPtr membership) {
    now.id = id;
    now.leader = NodeId{1};
    now.membership = std::move(membership);
  }
  void propose(raftkit::Bytes command, ProposeDone done) override {
    on_propose(command);
    done({}, {});
  }
  void read_index(ReadDone done) override { done({}); }
  void request(NodeId to, raftkit::Bytes request, RequestDone done) override {
    on_request(to, request, done);
  }
  [[nodiscard]] raftkit::NodeStatus status() const override { return now; }

  raftkit::NodeStatus now;
  std::function<void(const raftkit::Bytes&)> on_propose;
  std::function<void(NodeId, const raftkit::Bytes&, const RequestDone&)> on_request;
};

/// Members 1 to 3, named a to c; 1 leads and compares.
class Cluster {
 public:
  Cluster() {
    auto membership = std::make_shared<raftkit::Membership>();
    for (std::uint64_t id = 1; id <= 3; ++id) {
      membership->voters.push_back(NodeId{id});
      raftkit::Member member;
      member.id = NodeId{id};
      member.store = raftkit::StoreId{id};
      member.name = std::string(1, "?abc"[id]);
      member.attributes[kLevelAttribute] = std::to_string(number_of(kNewestLevel));
      membership->members.push_back(member);
    }
    for (std::uint64_t id = 1; id <= 3; ++id)
      members_.emplace_back(io_, NodeId{id}, membership);
    members_[0].replica.on_propose = [this](const raftkit::Bytes& bytes) {
      Command command;
      REQUIRE(parse(bytes.span(), command));
      for (Member& member : members_)
        member.machine.apply({command});
    };
    members_[0].replica.on_request = [this](const auto&... arguments) { answer(arguments...); };
  }

  [[nodiscard]] Machine& machine(std::uint64_t id) { return members_[id - 1].machine; }
  [[nodiscard]] const ServiceContext& context(std::uint64_t id) { return members_[id - 1].context; }
  void put_everywhere(const std::string& key, const std::string& value) {
    for (Member& member : members_)
      must(member.machine.put(key, value));
  }
  /// Member `id` gives this instead of an answer.
  void break_member(std::uint64_t id, raftkit::Error error) {
    broken_.emplace(id, std::move(error));
  }
  void heal() { broken_.clear(); }

  Result<mvcc::Agreement> compare() {
    Result<mvcc::Agreement> outcome = Errc::unavailable;
    auto work = boost::asio::make_work_guard(io_);
    check_.compare([&](const Result<mvcc::Agreement>& agreement) {
      outcome = agreement;
      work.reset();
    });
    io_.restart();
    io_.run();
    return outcome;
  }
  [[nodiscard]] const raftkit::test::Lines& log() const { return *log_; }
  /// The members that CORRUPT names, as a follower has them from the log.
  [[nodiscard]] std::vector<std::uint64_t> alarms() {
    std::vector<std::uint64_t> named;
    for (const mvcc::Alarm& alarm : (*machine(2)).alarms())
      named.push_back(alarm.member);
    return named;
  }
  void add_member_that_has_not_started() {
    auto membership = std::make_shared<raftkit::Membership>(*members_[0].replica.now.membership);
    membership->learners.emplace_back(4U);
    membership->members.push_back({NodeId{4}});
    break_member(4, Errc::peer_unreachable);
    for (Member& member : members_)
      member.replica.now.membership = membership;
  }
  void add_witness() {
    auto membership = std::make_shared<raftkit::Membership>(*members_[0].replica.now.membership);
    membership->voters.emplace_back(4U);
    membership->members.push_back(
        {.id = NodeId{4}, .store = raftkit::StoreId{4}, .is_witness = true});
    break_member(4, Errc::corrupt_data);  // It would raise an alarm if it were asked.
    for (Member& member : members_)
      member.replica.now.membership = membership;
  }
  void make_witness(std::uint64_t id) {
    auto membership = std::make_shared<raftkit::Membership>(*members_[0].replica.now.membership);
    membership->members[id - 1].is_witness = true;
    for (Member& member : members_)
      member.replica.now.membership = membership;
  }

 private:
  struct Member {
    Member(boost::asio::io_context& io, NodeId id, const raftkit::MembershipPtr& membership)
        : replica(id, membership), responder(io, context) {}
    Machine machine;
    Caught replica;
    ServiceContext context{replica, *machine, *kReaders, "3.4.23"};
    HashResponder responder;
    static inline const auto kReaders = std::make_shared<Readers>(Readers::Limits{});
  };

  void answer(NodeId to, const raftkit::Bytes& request, const Replica::RequestDone& done) {
    const auto broken = broken_.find(to.value);
    MemberRequest asked;
    REQUIRE(parse(request.span(), asked));
    if (broken == broken_.end())
      return done({}, encode(members_[to.value - 1].responder.answer(NodeId{1}, asked.hash())));
    if (broken->second != Errc::corrupt_data) return done(broken->second.code(), {});
    HashAnswer answer;
    answer.set_unreadable(broken->second.message());
    done({}, encode(answer));
  }

  boost::asio::io_context io_;
  std::deque<Member> members_;
  std::map<std::uint64_t, raftkit::Error> broken_;
  std::shared_ptr<raftkit::test::Lines> log_ = std::make_shared<raftkit::test::Lines>();
  CorruptionCheck check_{
      io_,
      context(1),
      [this](const raftkit::Member& member, std::int64_t revision, HashKvDone done) {
        async_ask_hash(io_, members_[0].replica, member.id, revision, std::move(done));
      },
      log_};
};

const std::string kDiffers =
    "members_differ: c (3) has data that differ from those of the majority, and stops serving "
    "clients; replace that member";

/// Members 1 and 3 differ, and 2 does not say which of them is right.
void check_differing_without_majority(Cluster& cluster) {
  const auto agreement = cluster.compare();
  REQUIRE(agreement);
  CHECK(agreement->differing == std::vector<std::uint64_t>{3});
  CHECK_FALSE(agreement->is_majority);
  CHECK_FALSE(may_serve(agreement, 1));
}

void let_the_third_differ(Cluster& cluster, bool has_unstarted_member) {
  cluster.put_everywhere("a", "1");
  must(cluster.machine(1).put("b", "1"));
  must(cluster.machine(2).put("b", "1"));
  must(cluster.machine(3).put("b", "2"));
  if (has_unstarted_member) cluster.add_member_that_has_not_started();
}

}  // namespace

TEST_CASE("Members that hold the same raise no alarm", "[kvstore][corruption_check]") {
  Cluster cluster;
  cluster.put_everywhere("a", "1");

  const auto agreement = cluster.compare();

  REQUIRE(agreement);
  CHECK(agreement->differing.empty());
  CHECK(may_serve(agreement, 1));
  CHECK(cluster.alarms().empty());
  CHECK(cluster.log().size() == 0);
}

TEST_CASE("A member that holds something else is named in the log and in an alarm",
          "[kvstore][corruption_check]") {
  Cluster cluster;
  let_the_third_differ(cluster, GENERATE(false, true));

  const auto agreement = cluster.compare();

  REQUIRE(agreement);
  CHECK(agreement->differing == std::vector<std::uint64_t>{3});
  CHECK(may_serve(agreement, 1));
  CHECK_FALSE(may_serve(agreement, 3));
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{3});
  CHECK(cluster.log().contain(kDiffers));
}

TEST_CASE(
    "The alarm stays while its member cannot be asked, and takes no second one out of service",
    "[kvstore][corruption_check]") {
  Cluster cluster;
  let_the_third_differ(cluster, GENERATE(false, true));
  (void)cluster.compare();
  CHECK((is_named_corrupt(cluster.context(3)) && !is_named_corrupt(cluster.context(1))));

  cluster.break_member(3, Errc::peer_unreachable);
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{3});

  cluster.break_member(2, {Errc::corrupt_data, "too many open files"});
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{kNoMemberNamed, 3});
}

TEST_CASE("A member that cannot be asked is mentioned, and the others are compared",
          "[kvstore][corruption_check]") {
  Cluster cluster;
  cluster.put_everywhere("a", "1");
  must(cluster.machine(3).put("a", "2"));
  cluster.break_member(2, Errc::peer_unreachable);

  check_differing_without_majority(cluster);
  CHECK(cluster.log().contain(
      "member_not_compared: the corruption check could not compare the data of b (2)"));
  CHECK(cluster.log().size() == 2);
  CHECK(cluster.alarms() == std::vector{kNoMemberNamed});

  cluster.heal();
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{3});
}

TEST_CASE("The alarm never takes a majority out of service", "[kvstore][corruption_check]") {
  Cluster cluster;
  for (const std::uint64_t id : {2U, 3U})
    cluster.break_member(id, {Errc::corrupt_data, "too many open files"});
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms() == std::vector{kNoMemberNamed});

  cluster.heal();
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms().empty());
}

TEST_CASE("A member that cannot read its store raises an alarm", "[kvstore][corruption_check]") {
  Cluster cluster;
  cluster.put_everywhere("a", "1");
  cluster.break_member(2, {Errc::corrupt_data, "000005.ldb is gone"});

  const auto agreement = cluster.compare();

  REQUIRE(agreement);
  CHECK(agreement->differing.empty());
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{2});
  CHECK(cluster.log().contain("store_unreadable: b (2) cannot read all of its data"));

  cluster.heal();
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms().empty());
}

TEST_CASE("Beside a witness, the alarm names one of two data members that cannot read its store",
          "[kvstore][corruption_check]") {
  Cluster cluster;
  cluster.make_witness(3);
  cluster.put_everywhere("a", "1");
  cluster.break_member(2, {Errc::corrupt_data, "000005.ldb is gone"});

  REQUIRE(cluster.compare());
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{2});

  cluster.heal();
  REQUIRE(cluster.compare());
  CHECK(cluster.alarms().empty());
}

TEST_CASE("A witness is not compared, and does not count against a majority",
          "[kvstore][corruption_check]") {
  Cluster cluster;
  cluster.add_witness();
  must(cluster.machine(1).put("key", "right"));
  must(cluster.machine(2).put("key", "right"));
  must(cluster.machine(3).put("key", "wrong"));
  CHECK(cluster.compare().value().is_majority);
  CHECK(cluster.alarms() == std::vector<std::uint64_t>{3});
}

}  // namespace kvstore::test
