// Changes of the membership, and who makes them.
#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace membership_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using Port = DriverGroup::Port;

namespace {

/// Three voters and a fourth member that nobody knows yet.
DriverGroup::Options with_newcomer(bool promote = true) {
  return {.tune = [promote](driver::DriverOptions& options) { options.promote_learners = promote; },
          .joining = {4}};
}

constexpr int kElectionTimeout = 10;  // ticks

}  // namespace

TEST_CASE("A change is answered when it is applied, at the leader and elsewhere",
          "[driver][membership]") {
  for (const std::uint64_t node : {1U, 2U}) {
    CAPTURE(node);
    DriverGroup group(with_newcomer(false));
    group.elect(1);

    const auto answer = group.change(node, MemberOperation::make_voter, 4);
    group.settle();

    CHECK(answer->count == 1);
    CHECK_FALSE(answer->code);
    CHECK(group.node(node).membership()->is_voter(NodeId{4}));
    CHECK(group.ports(node).membership->contains(NodeId{4}));
  }
}

TEST_CASE("A newcomer gets the log and takes part", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  group.elect(1);
  group.propose(1, "before");
  group.settle();

  group.change(1, MemberOperation::make_voter, 4);
  group.settle();
  group.tick(1);
  const auto answer = group.propose(4, "by the newcomer");
  group.settle();

  CHECK(answer->count == 1);
  CHECK_FALSE(answer->code);
  CHECK(group.applied(4) == std::vector<std::string>{"before", "by the newcomer"});
}

TEST_CASE("A change that cannot be carried out is refused, and nothing else with it",
          "[driver][membership]") {
  DriverGroup group({.voters = 1});
  group.elect(1);

  const auto before = group.propose(1, "a");
  const auto last = group.change(1, MemberOperation::remove, 1);
  const auto after = group.propose(1, "b");
  group.settle();

  CHECK(last->code == Errc::invalid_argument);
  CHECK_FALSE(before->code);
  CHECK_FALSE(after->code);
  CHECK(group.applied(1) == std::vector<std::string>{"a", "b"});
}

TEST_CASE("Whether somebody is a member is for the leader to say", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  group.elect(1);
  CHECK(group.change(1, MemberOperation::make_voter, 4, true)->code == Errc::invalid_argument);

  group.hold(2, DriverGroup::Port::disk);
  group.change(1, MemberOperation::make_learner, 4);
  group.settle();
  REQUIRE_FALSE(group.node(2).membership()->contains(NodeId{4}));
  const auto promoted = group.change(2, MemberOperation::make_voter, 4, true);
  group.settle();
  group.resume(2, DriverGroup::Port::disk);
  group.settle();

  CHECK(promoted->count == 1);
  CHECK_FALSE(promoted->code);
  CHECK(group.node(2).membership()->is_voter(NodeId{4}));
}

TEST_CASE("Of two changes at once the second is dropped", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  group.elect(1);

  const auto first = group.change(1, MemberOperation::make_voter, 4);
  const auto second = group.change(1, MemberOperation::remove, 3);
  group.settle();

  CHECK_FALSE(first->code);
  CHECK(second->code == Errc::proposal_dropped);
  CHECK(second->count == 1);
  CHECK(group.node(1).membership()->contains(NodeId{3}));
}

TEST_CASE("Commands around a change are applied around it", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  group.elect(1);

  const auto before = group.propose(1, "a");
  const auto change = group.change(1, MemberOperation::make_learner, 4);
  const auto after = group.propose(1, "b");
  group.settle();

  CHECK(before->index < change->index);
  CHECK(change->index < after->index);
  CHECK_FALSE(after->code);
}

TEST_CASE("A learner that has caught up within an election timeout becomes a voter",
          "[driver][membership][thesis:4.2.1]") {
  DriverGroup group(with_newcomer());
  group.elect(1);
  group.change(1, MemberOperation::make_learner, 4);
  group.settle();
  REQUIRE(group.node(1).membership()->is_learner(NodeId{4}));

  group.tick(1, 2 * kElectionTimeout);

  CHECK(group.node(1).membership()->is_voter(NodeId{4}));
  CHECK(group.node(4).membership()->is_voter(NodeId{4}));
}

TEST_CASE("A learner that lags stays one until it has caught up",
          "[driver][membership][thesis:4.2.1]") {
  DriverGroup group(with_newcomer());
  group.elect(1);
  group.hold(4, Port::disk);
  group.change(1, MemberOperation::make_learner, 4);
  group.settle();
  group.tick(1, 3 * kElectionTimeout);
  CHECK(group.node(1).membership()->is_learner(NodeId{4}));

  group.resume(4, Port::disk);
  group.settle();
  group.tick(1, 2 * kElectionTimeout);
  CHECK(group.node(1).membership()->is_voter(NodeId{4}));
}

TEST_CASE("A learner that is gone is not promoted, however much it holds", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  group.elect(1);
  group.change(1, MemberOperation::make_learner, 4);
  group.settle();
  group.tick(1);
  group.hold(4, Port::network);
  group.node(1).on_peer({NodeId{4}, PeerState::disconnected});

  group.tick(1, 3 * kElectionTimeout);

  CHECK(group.node(1).membership()->is_learner(NodeId{4}));
}

TEST_CASE("Learners stay learners where nobody promotes them", "[driver][membership]") {
  DriverGroup group(with_newcomer(false));
  group.elect(1);
  group.change(1, MemberOperation::make_learner, 4);
  group.settle();

  group.tick(1, 5 * kElectionTimeout);

  CHECK(group.node(1).membership()->is_learner(NodeId{4}));
}

TEST_CASE("A stranger cannot make a node believe that it has lost data", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  for (const std::uint64_t id : {1U, 2U}) {
    const Term term = group.node(id).term();
    REQUIRE(group.node(id).admit({NodeId{9}, StoreId{109}, Index{1000}, {}}));
    for (const Term said : {term, Term{1000}}) {
      group.node(id).receive({{}, NodeId{9}, NodeId{id}, said, HeartbeatRequest{Index{1000}, 0}},
                             StoreId{109});
      group.node(id).flush();
    }
    CHECK_FALSE(group.node(id).life().revealed_failure());
    CHECK(group.node(id).term() == term);
  }
  CHECK(group.node(1).soft_state().role == Role::leader);
}

TEST_CASE("Busy state machines keep nobody from leading after members have started", "[driver]") {
  DriverGroup group({});
  for (const std::uint64_t id : {1U, 2U, 3U})
    group.hold(id, Port::state_machine);
  group.elect(1);  // commits what all of them publish at their start
  group.tick(1);
  REQUIRE(group.node(2).status().commit == group.node(2).status().last);
  REQUIRE(group.node(2).status().applied == Index{1});

  group.hold(1, Port::network);
  const auto leads = [&](std::uint64_t id) {
    return group.node(id).soft_state().role == Role::leader;
  };
  for (int i = 0; i < 100 && !leads(2) && !leads(3); ++i) {
    group.tick(2);
    group.tick(3);
  }

  CHECK((leads(2) || leads(3)));
}

TEST_CASE("A change that no snapshot could hold is refused at once", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  group.elect(1);
  for (const std::uint64_t node : {1U, 2U}) {
    MembershipChange change;
    const std::string url(kMaxMembershipBytes, 'x');
    change.steps.push_back({MemberOperation::make_learner, {NodeId{4}, "", {url}, {}, {}}});
    std::vector<error_code> answers;
    group.node(node).membership_requests().propose(
        change, [&](error_code code, const driver::Proposed&) { answers.push_back(code); });

    CHECK(answers == std::vector<error_code>{Errc::command_too_large});
  }
}

TEST_CASE("A member that has too much to say about itself stops and says so",
          "[driver][membership]") {
  DriverGroup group({.tune = [](driver::DriverOptions& options) {
    const std::size_t bytes = options.self.id == NodeId{3} ? kMaxMembershipBytes : 1;
    options.self.attributes = {{"text", std::string(bytes, 'x')}};
  }});
  group.elect(1);

  REQUIRE(group.ports(3).failures.size() == 1);
  CHECK(group.ports(3).failures[0] == Errc::invalid_option);
  CHECK(group.node(1).is_published());
  CHECK_FALSE(group.propose(1, "x")->code);
}

TEST_CASE("A member that most of the others do not know any more was removed",
          "[driver][membership]") {
  DriverGroup group({.voters = 4});
  group.elect(1);
  group.hold(4, Port::network);
  group.change(1, MemberOperation::remove, 4);
  group.settle();
  const Introduction caller{NodeId{4}, StoreId{104}, group.node(4).knows_up_to(), {"http://4:1"}};
  const auto refuse = [&](std::uint64_t by, PeerReport::By who) {
    const auto admitted = group.node(by).admit(caller);
    REQUIRE(admitted.error() == Errc::peer_not_found);
    group.node(4).on_peer({NodeId{by}, PeerState::rejected, admitted.error(), who});
  };

  refuse(1, PeerReport::By::peer);
  refuse(1, PeerReport::By::peer);
  refuse(2, PeerReport::By::us);
  CHECK_FALSE(group.node(4).life().revealed_failure());  // the others may still need it
  group.node(4).on_peer({NodeId{1}, PeerState::connected});
  refuse(2, PeerReport::By::peer);
  CHECK_FALSE(group.node(4).life().revealed_failure());
  refuse(3, PeerReport::By::peer);

  REQUIRE(group.node(4).life().revealed_failure());
  CHECK(*group.node(4).life().revealed_failure() == Errc::removed);
}

TEST_CASE("A newcomer that is not known yet was not removed", "[driver][membership]") {
  DriverGroup group(with_newcomer());
  for (const std::uint64_t id : {1U, 2U, 3U})
    group.node(4).on_peer(
        {NodeId{id}, PeerState::rejected, Error(Errc::peer_not_found), PeerReport::By::peer});
  CHECK_FALSE(group.node(4).life().revealed_failure());
}

TEST_CASE("Refusals from before a newcomer was added do not count towards its removal",
          "[driver][membership]") {
  DriverGroup group(with_newcomer());
  const auto refuse = [&](std::uint64_t by) {
    group.node(4).on_peer(
        {NodeId{by}, PeerState::rejected, Error(Errc::peer_not_found), PeerReport::By::peer});
  };
  refuse(2);
  group.elect(1);
  group.change(1, MemberOperation::make_learner, 4);
  group.tick_all(3);
  REQUIRE(group.node(4).membership()->contains(NodeId{4}));

  refuse(3);  // It is far away, and has answered the first call.

  CHECK_FALSE(group.node(4).life().revealed_failure());
}

TEST_CASE("A member that has moved is recorded where it was found", "[driver][membership]") {
  DriverGroup group({});
  const auto urls_of = [&](std::uint64_t id, std::uint64_t at) {
    return group.node(at).membership()->find(NodeId{id})->peer_urls;
  };
  const auto find = [&](std::uint64_t id, std::uint64_t by, const std::string& url) {
    PeerReport report{NodeId{id}, PeerState::connected};
    report.moved_to = url;
    group.node(by).on_peer(report);
  };
  const std::vector<std::string> moved = {"http://moved:1"};
  group.elect(1);

  SECTION("by the leader") {
    find(2, 1, moved[0]);
    group.tick(1, kElectionTimeout);
    CHECK(urls_of(2, 1) == moved);
    CHECK(urls_of(2, 3) == moved);
  }
  SECTION("by a follower, since the leader may not have found it, or be it") {
    const std::uint64_t whom = GENERATE(1U, 3U);
    find(whom, 2, moved[0]);
    for (int ticks = 0; ticks < kElectionTimeout; ++ticks) {
      group.tick(1);
      group.tick(2);
    }
    CHECK(urls_of(whom, 2) == moved);
    CHECK(urls_of(whom, 1) == moved);
  }
  SECTION("with all of its new URLs") {
    PeerReport report{NodeId{2}, PeerState::connected};
    report.moved_to = moved[0];
    report.moved_urls = {moved[0], "http://moved:2"};
    group.node(1).on_peer(report);
    group.tick(1, kElectionTimeout);
    CHECK(urls_of(2, 1) == report.moved_urls);
  }
  SECTION("unless an operator has updated it meanwhile") {
    find(2, 1, moved[0]);
    MembershipChange update;
    update.steps.push_back({MemberOperation::update, {NodeId{2}, "", {"http://right:1"}, {}, {}}});
    group.node(1).membership_requests().propose(update, [](error_code, const driver::Proposed&) {});
    group.tick(1, 3 * kElectionTimeout);
    CHECK(urls_of(2, 1) == std::vector<std::string>{"http://right:1"});
  }
  SECTION("once, so that it can be corrected") {
    find(2, 1, moved[0]);
    group.tick(1, 2 * kElectionTimeout);
    MembershipChange correction;
    correction.steps.push_back(
        {MemberOperation::update, {NodeId{2}, "", {"http://right:1"}, {}, {}}});
    group.node(1).membership_requests().propose(correction,
                                                [](error_code, const driver::Proposed&) {});
    group.tick(1, 2 * kElectionTimeout);
    CHECK(urls_of(2, 1) == std::vector<std::string>{"http://right:1"});
  }
}

}  // namespace membership_test
