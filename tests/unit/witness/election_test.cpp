// Elections in a group with a witness: the rules W1 and W10 of docs/protocol.md.
#include <catch2/catch.hpp>

#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/witness/cores.hpp"

namespace raftkit::test::witness::election_test {

TEST_CASE("A witness never campaigns, not even when it is told to", "[witness][W1]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Cores cores(shape);
  const Term term = cores.status(1).term;
  RawNode& witness = cores.core(shape.witness()).node;

  REQUIRE(witness.step({{}, NodeId{1}, NodeId{shape.witness()}, term, TimeoutNow{}}));
  witness.campaign();
  cores.tick_only(shape.witness(), 5 * kTimeout);

  CHECK(cores.messages<VoteRequest>(0, 0).empty());
  CHECK(witness.term() == term);
  CHECK_FALSE(witness.soft_state().leader);
}

TEST_CASE("A leader ignores a request to hand over to a witness", "[witness][W1]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Cores cores(shape);

  cores.core(1).node.transfer_leadership(NodeId{shape.witness()});
  cores.settle();

  CHECK_FALSE(cores.status(1).transfer_target);
  CHECK(cores.messages<TimeoutNow>(0, 0).empty());
}

TEST_CASE("A leader that removes itself names a data member as its successor", "[witness][W1]") {
  Cores cores({4, 1}, [](RaftOptions& options) { options.hand_over_on_removal = true; });
  cores.disconnect({3, 4});  // Only now does the witness hold the whole log at the commit.

  REQUIRE_FALSE(cores.change(MemberOperation::remove, 1));

  CHECK(cores.messages<TimeoutNow>(1, 2).size() == 1);
  CHECK(cores.messages<TimeoutNow>(1, 5).empty());
}

TEST_CASE("A leader that the remaining voters need lets one of them end the joint phase") {
  Cores cores({3, 0}, [](RaftOptions& options) { options.hand_over_on_removal = true; });
  const Term first = cores.status(1).term;
  const MembershipChange change{
      .steps = {{MemberOperation::remove, {NodeId{1}}}, {MemberOperation::remove, {NodeId{3}}}}};

  REQUIRE(cores.core(1).node.propose({Proposal{EntryType::membership, encode(change)}}));
  cores.settle();

  CHECK(cores.leads(2));
  CHECK_FALSE(cores.status(2).membership->is_joint());
  CHECK(cores.status(1).term > first);  // It was still a voter in that election.
}

TEST_CASE("A leader offers the end of the joint phase to the next voter if one declines") {
  Cores cores({2, 0}, [](RaftOptions& options) { options.hand_over_on_removal = true; });
  cores.start(3, Cores::As::data_member);
  cores.loses = [](const Envelope& each) {
    return each.to == NodeId{2} && std::holds_alternative<TimeoutNow>(each.message);
  };
  const MembershipChange change{.steps = {{MemberOperation::make_voter, {NodeId{3}}},
                                          {MemberOperation::remove, {NodeId{1}}}}};
  REQUIRE(cores.core(1).node.propose({Proposal{EntryType::membership, encode(change)}}));

  CHECK(cores.within(3 * kTimeout,
                     [&] { return !cores.status(2).membership->is_joint() && !cores.leads(1); }));

  CHECK(cores.leads(3));
}

TEST_CASE("A witness counts for reads and for check-quorum", "[witness][W1]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Cores cores(shape);
  const Term term = cores.status(1).term;
  cores.lose(shape.other_site());

  REQUIRE(cores.core(1).node.read_index(ReadId{7}));
  cores.settle();
  CHECK(cores.core(1).reads.size() == 1);

  cores.tick(5 * kTimeout);
  CHECK(cores.leads(1));
  CHECK(cores.status(1).term == term);
}

TEST_CASE("A witness refuses its vote to a data member that lacks a committed entry",
          "[witness][W1]") {
  Cores cores({2, 1});
  cores.disconnect({2});
  const Index only_on_1 = cores.propose("a");
  REQUIRE(cores.status(1).commit == only_on_1);

  cores.lose({1});
  cores.mend({2});
  CHECK_FALSE(cores.within(10 * kTimeout, [&] { return cores.leader() != 0; }));

  cores.restart(1);
  CHECK(cores.within(5 * kTimeout, [&] { return commands(cores.core(2).applied).size() == 1; }));
}

TEST_CASE("A group that is in step commits within three timeouts after losing the leader's site",
          "[witness][W10]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  const std::uint64_t seed = GENERATE(range(0U, 20U));
  Cores cores(shape, [seed](RaftOptions& options) { options.seed = seed << 8U; });
  cores.propose("a");
  const Index before = cores.propose("b");

  cores.lose(shape.data == 2 ? Ids{1} : Ids{1, 2});

  CHECK(cores.within(3 * kTimeout - 1, [&] { return cores.status(shape.data).commit > before; }));
  CHECK(commands(cores.core(shape.data).applied) == Strings{"a", "b"});
}

TEST_CASE("Only in a group with a witness does a pre-candidate repeat its requests",
          "[witness][W10]") {
  const Shape shape = GENERATE(Shape{2, 1}, Shape{3, 0});
  Cores cores(shape);
  cores.lose({1});
  cores.core(2).node.campaign();
  cores.settle();
  REQUIRE(cores.status(2).role == Role::pre_candidate);  // Member 3 is still loyal to member 1.

  cores.core(3).node.forget_leader();
  cores.tick_only(2);

  CHECK(cores.leads(2) == (shape.witnesses > 0));
}

TEST_CASE("A pre-candidate does not repeat a request that was answered", "[witness][W10]") {
  Cores cores({4, 1});
  cores.lose({1, 2, 4});
  cores.core(5).node.forget_leader();

  cores.core(3).node.campaign();
  cores.settle();
  cores.tick_only(3, 3);

  CHECK(cores.messages<VoteRequest>(3, 5).size() == 1);
  CHECK(cores.messages<VoteRequest>(3, 4).size() == 4);
}

/// Members 1 and 2 are lost, and members 3 and 4 campaign at the same moment.
void split_vote(Cores& cores) {
  cores.lose({1, 2});
  cores.core(5).node.forget_leader();
  cores.core(3).node.campaign();
  cores.core(4).node.campaign();
  cores.settle();
}

TEST_CASE("After a split vote with a witness, the lower ID campaigns again after two ticks",
          "[witness][W10]") {
  const Shape shape = GENERATE(Shape{4, 1}, Shape{5, 0});
  Cores cores(shape);
  split_vote(cores);

  cores.tick();
  REQUIRE(cores.status(3).role == Role::candidate);
  REQUIRE(cores.status(4).role == Role::candidate);
  cores.tick();

  CHECK(cores.leader() == (shape.witnesses > 0 ? 3U : 0U));
}

TEST_CASE("After a split vote, the newer log counts for more than the lower ID", "[witness][W10]") {
  Cores cores({4, 1}, [](RaftOptions& options) { options.pre_vote = false; });
  cores.lose({3});
  cores.propose("missing on member 3");
  cores.mend({3});
  split_vote(cores);
  REQUIRE(cores.leader() == 0);

  cores.tick(2);

  CHECK(cores.leader() == 4);
  CHECK(cores.messages<VoteRequest>(3, 5).size() == 1);
}

TEST_CASE("A candidate whose term is too old for the witness campaigns again after one tick",
          "[witness][W10]") {
  const bool pre_vote = GENERATE(true, false);
  Cores cores({2, 1}, [pre_vote](RaftOptions& options) { options.pre_vote = pre_vote; });
  cores.lose({1});
  cores.core(3).node.forget_leader();
  REQUIRE(cores.core(3).node.step({{}, NodeId{1}, NodeId{3}, Term{9}, VoteRequest{}}));
  cores.core(2).node.campaign();
  cores.settle();
  REQUIRE(cores.status(2).term == Term{9});

  cores.tick_only(2);

  CHECK(cores.leads(2));
}

TEST_CASE("A learner hears from the witness that its promotion is committed", "[witness][W12]") {
  const bool pre_vote = GENERATE(true, false);
  Cores cores({2, 1}, [pre_vote](RaftOptions& options) { options.pre_vote = pre_vote; });
  cores.start(4, Cores::As::data_member);
  REQUIRE_FALSE(cores.change(MemberOperation::make_learner, 4));
  cores.tick(2);
  cores.disconnect({2});
  cores.hang({3});
  REQUIRE_FALSE(cores.change(MemberOperation::make_voter, 4));
  const Index promotion = cores.status(1).last;
  cores.lose({4});
  cores.mend({3});
  cores.tick(2);
  REQUIRE(cores.status(3).commit == promotion);
  REQUIRE(cores.status(4).last == promotion);
  REQUIRE(cores.status(4).commit < promotion);

  cores.lose({1});
  cores.mend({2, 4});

  // Without pre-vote, member 2 keeps raising the term until member 4 happens to be faster.
  const int patience = (pre_vote ? 3 : 50) * kTimeout;
  CHECK(cores.within(patience, [&] { return cores.status(2).commit > promotion; }));
  CHECK(cores.leader() == 4);
}

TEST_CASE("A learner whose whole log is committed does not ask the witness", "[witness][W12]") {
  Cores cores({2, 1});
  cores.start(4, Cores::As::data_member);
  REQUIRE_FALSE(cores.change(MemberOperation::make_learner, 4));
  cores.tick(2);

  cores.tick_only(4, 5 * kTimeout);

  CHECK(cores.messages<VoteRequest>(4, 0).empty());
}

TEST_CASE("A witness with the highest priority does not hold up an election", "[witness][W1]") {
  Cores cores({2, 1}, [](RaftOptions& options) { options.priority = options.is_witness ? 9 : 0; });
  cores.lose({1});
  cores.core(3).node.forget_leader();

  cores.core(2).node.campaign();
  cores.settle();

  CHECK(cores.leads(2));
}

}  // namespace raftkit::test::witness::election_test
