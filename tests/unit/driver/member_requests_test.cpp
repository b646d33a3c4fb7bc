// The checks before a promotion, and of new peer URLs.
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace member_requests_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using Port = DriverGroup::Port;

namespace {

constexpr int kElectionTimeout = 10;  // ticks
constexpr int kRequestTimeout = 70;

DriverGroup::Options with_newcomers(LeaseReads leases = LeaseReads::off) {
  return {.tune =
              [leases](driver::DriverOptions& options) {
                options.promote_learners = false;
                options.raft.lease_reads = leases;
                if (leases != LeaseReads::off) options.lease_nanoseconds = 1'000;
              },
          .joining = {4, 5}};
}

MemberStep step_of(MemberOperation operation, std::uint64_t whom, const std::string& url) {
  return {operation, {.id = NodeId{whom}, .peer_urls = {url}}};
}

MembershipChange add_learner(std::uint64_t whom, const std::string& url) {
  return {.steps = {step_of(MemberOperation::make_learner, whom, url)}};
}

/// Node 1 leads, and node 4 is a learner at the URL "four".
void begin_with_learner(DriverGroup& group) {
  group.elect(1);
  group.request_change(1, add_learner(4, "four"));
  group.tick_all(2);
  REQUIRE(group.node(2).membership()->is_learner(NodeId{4}));
}

bool is_ok(const std::shared_ptr<Answer>& answer) {
  return answer->count == 1 && !answer->code;
}

}  // namespace

TEST_CASE("Any member promotes a learner that has caught up",
          "[driver][membership][thesis:4.2.1]") {
  const std::uint64_t asked = GENERATE(1U, 2U, 4U);
  DriverGroup group(with_newcomers(GENERATE(LeaseReads::off, LeaseReads::by_clock)));
  begin_with_learner(group);
  const Term term = group.node(1).term();

  const auto promoted = group.promote(asked, 4);
  group.tick_all(2);

  CHECK(is_ok(promoted));
  CHECK(group.node(1).membership()->is_voter(NodeId{4}));
  CHECK(group.node(4).term() == term);
  const auto again = group.promote(asked, 4);
  group.settle();
  CHECK(is_ok(again));
}

TEST_CASE("No member promotes a learner that is absent, frozen or behind",
          "[driver][membership][thesis:4.2.1]") {
  const std::uint64_t asked = GENERATE(1U, 2U);
  DriverGroup group(with_newcomers());
  int patience = kRequestTimeout;
  SECTION("it has never started") {
    group.hold(4, Port::network);
    group.node(asked).on_peer({NodeId{4}, PeerState::refused});
    group.node(asked).on_peer({NodeId{4}, PeerState::connecting});
    begin_with_learner(group);
    patience = 2 * kElectionTimeout;
  }
  SECTION("it has the whole log and does not answer") {
    begin_with_learner(group);
    group.hold(4, Port::network);
  }
  SECTION("it answers heartbeats and stores nothing") {
    begin_with_learner(group);
    group.hold(4, Port::disk);
    group.propose(1, "missing");
    group.settle();
  }

  const auto promoted = group.promote(asked, 4);
  group.settle();
  group.tick_all(patience);

  CHECK(promoted->code == Errc::not_caught_up);
  CHECK(group.node(1).membership()->is_learner(NodeId{4}));
}

TEST_CASE("A follower does not take an old answer of the learner for progress",
          "[driver][membership]") {
  DriverGroup group(with_newcomers());
  begin_with_learner(group);
  const EntryId old{group.node(4).term(), group.node(4).status().commit};
  group.hold(4, Port::network);
  group.propose(1, "missing");
  group.settle();

  const auto promoted = group.promote(2, 4);
  group.settle();
  group.node(2).receive(
      {{}, NodeId{4}, NodeId{2}, old.term, VoteResponse{VoteKind::pre_vote, false, old}});
  group.settle();

  CHECK(promoted->count == 0);
  group.node(2).end_stop();
  CHECK(promoted->code == Errc::stopped);
}

TEST_CASE("A promotion waits for a learner that is catching up", "[driver][membership]") {
  const std::uint64_t asked = GENERATE(1U, 2U);
  DriverGroup group(with_newcomers());
  group.hold(4, Port::disk);
  begin_with_learner(group);

  const auto promoted = group.promote(asked, 4);
  group.tick_all(3 * kElectionTimeout);
  CHECK(promoted->count == 0);
  group.resume(4, Port::disk);
  group.tick_all(3);

  CHECK(is_ok(promoted));
}

TEST_CASE("A peer URL that another member has is refused", "[driver][membership]") {
  const std::uint64_t asked = GENERATE(1U, 2U);
  const MembershipChange change = GENERATE(
      values<MembershipChange>({add_learner(5, "four"),
                                {.steps = {step_of(MemberOperation::make_voter, 5, "four")}},
                                {.steps = {step_of(MemberOperation::update, 3, "four")}},
                                {.steps = {step_of(MemberOperation::update, 3, "new"),
                                           step_of(MemberOperation::make_learner, 5, "new")}}}));
  DriverGroup group(with_newcomers());
  begin_with_learner(group);
  const Index last = group.node(1).status().last;

  const auto answer = group.request_change(asked, change);
  group.settle();

  CHECK(answer->code == Errc::already_exists);
  CHECK(group.node(1).status().last == last);
}

TEST_CASE("The leader refuses a URL that the forwarding member did not know to be taken",
          "[driver][membership]") {
  DriverGroup group(with_newcomers());
  begin_with_learner(group);
  error_code answer;

  group.node(2).membership_requests().propose(
      add_learner(5, "four"), [&](error_code code, const driver::Proposed&) { answer = code; });
  group.settle();

  CHECK(answer == Errc::proposal_dropped);
  CHECK_FALSE(group.node(1).membership()->contains(NodeId{5}));
}

TEST_CASE("The leader checks the address and host of a queued change when it appends it",
          "[driver][membership]") {
  DriverGroup group(with_newcomers());
  begin_with_learner(group);
  MembershipChange change = add_learner(5, "four");
  if (GENERATE(false, true))
    change.steps[0].member = {.id = NodeId{5}, .peer_urls = {"five"}, .host = NodeId{4}};
  error_code answer;

  group.node(1).membership_requests().propose(
      change, [&](error_code code, const driver::Proposed&) { answer = code; });
  group.settle();

  CHECK(answer == Errc::already_exists);
}

TEST_CASE("One learner replaces only one voter", "[driver][membership]") {
  DriverGroup group(with_newcomers());
  begin_with_learner(group);

  for (const NodeId replaced : {NodeId{2}, NodeId{3}}) {
    group.node(1).membership_requests().promote(
        NodeId{4}, [](error_code, const driver::Proposed&) {}, replaced);
    group.tick_all(kElectionTimeout);
  }

  CHECK(group.node(1).membership()->voters == std::vector{NodeId{1}, NodeId{3}, NodeId{4}});
}

TEST_CASE("The URL of a member that leaves may be used again", "[driver][membership]") {
  DriverGroup group(with_newcomers());
  begin_with_learner(group);
  MembershipChange change = add_learner(5, "four");
  SECTION("in the same change") {
    change.steps.push_back({MemberOperation::remove, {.id = NodeId{4}}});
  }
  SECTION("at a member that has not applied the removal yet") {
    group.hold(2, Port::disk);
    group.change(1, MemberOperation::remove, 4);
    group.settle();
  }

  const auto added = group.request_change(2, change);
  group.settle();
  group.resume(2, Port::disk);
  group.settle();

  CHECK(is_ok(added));
}

}  // namespace member_requests_test
