// Who may come and go, by etcd's rules.
#include "rpc/reconfiguration.hpp"

#include <catch2/catch.hpp>

namespace kvstore::test::reconfiguration_test {

namespace {

using kvstore::Status;
using kvstore::StatusCode;
using raftkit::Index;
using raftkit::MemberOperation;
using raftkit::NodeId;

const std::vector<std::string> kUrls = {"http://new:2380"};
constexpr NodeId kNew{9};
const Status kOk;
const Status kNotStarted = {
    StatusCode::failed_precondition,
    "etcdserver: re-configuration failed due to not enough started members"};
const Status kUnhealthy = {StatusCode::unavailable, "etcdserver: unhealthy cluster"};
const Status kNotFound = {StatusCode::not_found, "etcdserver: member not found"};
const Status kInvalidUrls = {StatusCode::invalid_argument,
                             "etcdserver: given member URLs are invalid"};
const Status kUrlsExist = {StatusCode::failed_precondition, "etcdserver: Peer URLs already exists"};

/// Voters 1, 2, ..., all started and there.
struct Group {
  explicit Group(std::uint64_t voters) {
    for (std::uint64_t id = 1; id <= voters; ++id) {
      membership.voters.emplace_back(id);
      membership.members.push_back({NodeId{id},
                                    "m" + std::to_string(id),
                                    {"http://m" + std::to_string(id) + ":2380"},
                                    {},
                                    {}});
      present[NodeId{id}] = Index{1000};
    }
  }
  Group& with_learner(std::uint64_t id, Index applied) {
    membership.learners.emplace_back(id);
    membership.members.push_back({NodeId{id}, "learner", {"http://learner:2380"}, {}, {}});
    present[NodeId{id}] = applied;
    return *this;
  }
  Group& with_witness(std::uint64_t id) {
    membership.members.at(id - 1).is_witness = true;
    return *this;
  }
  Group& with_absent(std::uint64_t id) {
    present.erase(NodeId{id});
    return *this;
  }
  Group& with_unstarted(std::uint64_t id) {
    membership.members.at(id - 1).name.clear();
    return with_absent(id);
  }
  [[nodiscard]] ClusterView now() const { return {membership, present, true}; }
  [[nodiscard]] ClusterView unguarded() const { return {membership, present, false}; }

  raftkit::Membership membership;
  MemberProgress present;
};

Status addition_to(const Group& group) {
  return add_member(group.now(), kNew, kUrls, false).refusal;
}
Status removal_from(const Group& group, std::uint64_t id) {
  return remove_member(group.now(), NodeId{id}).refusal;
}

}  // namespace

TEST_CASE("A voter is added while all others answer", "[kvstore][members]") {
  const auto added = add_member(Group(3).now(), kNew, kUrls, false);
  CHECK(added.refusal == kOk);
  REQUIRE(added.change.steps.size() == 1);
  CHECK(added.change.steps[0].operation == MemberOperation::make_voter);
  CHECK(added.change.steps[0].member.id == kNew);
  CHECK(added.change.steps[0].member.peer_urls == kUrls);

  CHECK(addition_to(Group(1)) == kOk);
  CHECK(addition_to(Group(3).with_absent(2)) == kUnhealthy);
}

TEST_CASE("A voter is added only if the started ones are a majority with it",
          "[kvstore][members]") {
  CHECK(addition_to(Group(2).with_unstarted(2)) == kNotStarted);
  CHECK(addition_to(Group(3).with_unstarted(2)) == kNotStarted);
  CHECK(addition_to(Group(4).with_unstarted(2)).is_ok());
  CHECK(addition_to(Group(5).with_absent(2)).is_ok());
  CHECK(addition_to(Group(5).with_absent(2).with_absent(3)) == kUnhealthy);
}

TEST_CASE("One learner at a time is added, also while a voter does not answer",
          "[kvstore][members]") {
  const auto added = add_member(Group(3).with_absent(2).now(), kNew, kUrls, true);
  REQUIRE(added.refusal == kOk);
  CHECK(added.change.steps.at(0).operation == MemberOperation::make_learner);

  const Group full = Group(3).with_learner(4, Index{1});
  CHECK(add_member(full.now(), kNew, kUrls, true).refusal ==
        Status{StatusCode::failed_precondition, "etcdserver: too many learner members in cluster"});

  ClusterView roomy = full.now();
  roomy.max_learners = 2;
  CHECK(add_member(roomy, kNew, kUrls, true).refusal == kOk);
}

TEST_CASE("Two members have no URL in common", "[kvstore][members]") {
  const Group group(3);
  const std::vector<std::string> taken = {"http://m2:2380", "http://new:2380"};
  CHECK(add_member(group.now(), kNew, taken, false).refusal == kUrlsExist);
  CHECK(update_member(group.now(), NodeId{1}, taken).refusal == kUrlsExist);
  CHECK(update_member(group.now(), NodeId{2}, taken).refusal == kOk);
  CHECK(add_member(group.now(), kNew, {}, false).refusal == kInvalidUrls);
  CHECK(update_member(group.now(), NodeId{1}, {}).refusal == kInvalidUrls);
  CHECK(add_member(group.now(), NodeId{2}, kUrls, false).refusal ==
        Status{StatusCode::failed_precondition, "etcdserver: member ID already exist"});
}

TEST_CASE("A member that is gone is removed at once, one that is there only if the rest suffice",
          "[kvstore][members]") {
  CHECK(removal_from(Group(3), 2) == kOk);
  CHECK(removal_from(Group(3).with_absent(2), 2) == kOk);
  CHECK(removal_from(Group(3).with_absent(2), 3) == kUnhealthy);
  CHECK(removal_from(Group(5).with_absent(2), 3) == kOk);
  CHECK(removal_from(Group(5).with_absent(1).with_absent(2), 3) == kUnhealthy);
  CHECK(removal_from(Group(3).with_unstarted(2), 3) == kNotStarted);
  CHECK(removal_from(Group(3).with_unstarted(2), 2) == kOk);
  CHECK(removal_from(Group(1), 1) == kNotStarted);
  CHECK(removal_from(Group(3), 7) == kNotFound);
  CHECK(removal_from(Group(3).with_absent(2).with_learner(4, Index{1}), 4) == kOk);
}

TEST_CASE("A learner is promoted only if a quorum of the larger cluster answers",
          "[kvstore][members]") {
  Group group = Group(3).with_absent(2).with_learner(4, Index{1000});
  CHECK(promote_member(group.now(), NodeId{4}, Index{1000}).refusal.is_ok());
  CHECK(promote_member(group.with_absent(3).now(), NodeId{4}, Index{1000}).refusal == kUnhealthy);
}

TEST_CASE("Only a member gets new URLs", "[kvstore][members]") {
  CHECK(update_member(Group(3).now(), kNew, kUrls).refusal == kNotFound);
}

TEST_CASE("A learner that has nine tenths of the log may vote", "[kvstore][members]") {
  const auto promotion = [](Index applied, std::uint64_t id = 4) {
    return promote_member(Group(3).with_learner(4, applied).now(), NodeId{id}, Index{1000});
  };
  const auto promoted = promotion(Index{900});
  REQUIRE(promoted.refusal == kOk);
  CHECK(promoted.change.steps.at(0).operation == MemberOperation::make_voter);
  CHECK(promoted.change.steps.at(0).must_be_member);
  CHECK(promotion(Index{899}).refusal ==
        Status{StatusCode::failed_precondition,
               "etcdserver: can only promote a learner member which is in sync with leader"});
  CHECK(promotion(Index{1000}, 3).refusal ==
        Status{StatusCode::failed_precondition, "etcdserver: can only promote a learner member"});
  CHECK(promotion(Index{1000}, 7).refusal == kNotFound);
}

TEST_CASE("Without the strict check an operator may risk the majority", "[kvstore][members]") {
  const Group group = Group(3).with_unstarted(2).with_absent(3).with_learner(4, Index{1000});
  CHECK(add_member(group.unguarded(), kNew, kUrls, false).refusal == kOk);
  CHECK(remove_member(group.unguarded(), NodeId{3}).refusal == kOk);
  CHECK(promote_member(group.unguarded(), NodeId{4}, Index{1000}).refusal == kOk);
}

TEST_CASE("URLs of members are written alike, and can be reached", "[kvstore][members]") {
  CHECK(normalised({"http://b:1", "HTTP://a:2", "http://b:1"}) ==
        std::vector<std::string>{"http://a:2", "http://b:1"});
  for (const std::string url : {"b:1", "unix://b:1", "http://b", "http://b:70000", "http://b:1/x"})
    CHECK(normalised({"http://a:2", url}).empty());
}

namespace {

/// Member `id` of four. The disk of 2 is full, that of 3 hangs, and 4 is down.
class Afflicted final : public Replica {
 public:
  explicit Afflicted(NodeId id) : id_(id) {}

  void propose(raftkit::Bytes /*command*/, ProposeDone /*done*/) override {}
  void read_index(ReadDone /*done*/) override {}
  void request(NodeId to, raftkit::Bytes /*request*/, RequestDone done) override {
    if (to == NodeId{4}) return done(raftkit::Errc::peer_unreachable, {});
    done({}, answer_progress_poll(Afflicted(to)));
  }
  [[nodiscard]] raftkit::NodeStatus status() const override {
    raftkit::NodeStatus status;
    status.id = id_;
    status.applied = Index{10 * id_.value};
    status.log_full = id_ == NodeId{2};
    status.stalled = id_ == NodeId{3};
    return status;
  }

 private:
  NodeId id_;
};

}  // namespace

TEST_CASE("A member whose disk is full or hangs counts as one that is down", "[kvstore][members]") {
  Afflicted asked(NodeId{GENERATE(1U, 2U, 3U)});
  MemberProgress present;
  async_poll_progress(asked,
                      {NodeId{1}, NodeId{2}, NodeId{3}, NodeId{4}},
                      [&](MemberProgress answered) { present = std::move(answered); });
  CHECK(present == MemberProgress{{NodeId{1}, Index{10}}});
}

TEST_CASE("A dead witness and the members of a lost site can be removed", "[kvstore][members]") {
  CHECK(removal_from(Group(3).with_witness(3).with_absent(3), 3) == kOk);
  CHECK(removal_from(Group(3).with_witness(3).with_absent(2), 2) == kOk);
  CHECK(removal_from(Group(5).with_witness(5).with_absent(3).with_absent(4), 4) == kOk);
  CHECK(removal_from(Group(4).with_witness(4).with_absent(3), 3) == kOk);
}

TEST_CASE("A lost site's replacement is promoted beside a witness", "[kvstore][members]") {
  Group group(2);
  group.with_witness(2).with_learner(7, Index{1000});
  CHECK(promote_member(group.now(), NodeId{7}, Index{1000}).refusal == kOk);
}

TEST_CASE("The members that keep a site running cannot be removed", "[kvstore][members]") {
  CHECK_THAT(removal_from(Group(3).with_witness(3).with_absent(2), 1).text,
             Catch::Contains("the only data member that answers"));
  CHECK(removal_from(Group(3).with_witness(3).with_absent(2), 3) == kUnhealthy);
  CHECK(removal_from(Group(5).with_witness(5).with_absent(3).with_absent(4), 1) == kUnhealthy);
}

TEST_CASE("No removal makes the witnesses a majority, even without the strict check",
          "[kvstore][members]") {
  CHECK_THAT(remove_member(Group(2).with_witness(2).unguarded(), NodeId{1}).refusal.text,
             Catch::Contains("the witnesses would be a majority"));
  CHECK_THAT(removal_from(Group(4).with_witness(3).with_witness(4), 1).text,
             Catch::Contains("the witnesses would be a majority"));
  CHECK(removal_from(Group(2).with_witness(2), 2) == kOk);
}

}  // namespace kvstore::test::reconfiguration_test
