// Memberships with witnesses, their changes and their encodings: rule W2 of docs/protocol.md.
#include <string_view>

#include <catch2/catch.hpp>

#include "core/membership_changer.hpp"
#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/witness/cores.hpp"

namespace raftkit::test::witness::membership_test {

using Operation = MemberOperation;

Result<core::ChangedMembership> changed(const Membership& before, std::vector<MemberStep> steps) {
  return core::change_membership(before, {.steps = {steps.begin(), steps.end()}});
}

/// Returns why the change is refused, or nothing if it is not.
std::string refusal(const Membership& before, std::vector<MemberStep> steps) {
  const auto after = changed(before, std::move(steps));
  return after ? std::string() : after.error().message();
}

Membership after(const Membership& before, std::vector<MemberStep> steps) {
  auto result = changed(before, std::move(steps));
  REQUIRE(result);
  REQUIRE(core::check(result->membership));
  return result->membership;
}

Membership published(const Membership& before, const Member& member) {
  const Entry update{at(1, 2), EntryType::member_update, encode(member)};
  return *core::after_entry(std::make_shared<const Membership>(before), update).value();
}

const auto kTooMany = Catch::Contains("fewer than a majority");

TEST_CASE("A witness can be added while the witnesses stay fewer than a majority",
          "[witness][W2]") {
  const Shape shape = GENERATE(Shape{1, 0}, Shape{2, 0}, Shape{2, 1}, Shape{3, 1}, Shape{4, 0});

  const Membership grown = after(*shape.founders(), {step(Operation::make_witness, 9)});

  CHECK(grown.is_witness(NodeId{9}));
  CHECK(grown.is_voter(NodeId{9}));
  CHECK_FALSE(grown.is_witness(NodeId{1}));
}

TEST_CASE("A change after which a quorum could hold no copy is refused", "[witness][W2]") {
  CHECK_THAT(refusal(*Shape{1, 1}.founders(), {step(Operation::make_witness, 9)}), kTooMany);
  CHECK_THAT(refusal(*Shape{1, 1}.founders(), {step(Operation::remove, 1)}), kTooMany);
  CHECK_THAT(refusal(*Shape{2, 2}.founders(), {step(Operation::make_learner, 1)}), kTooMany);
  CHECK_THAT(refusal(*Shape{2, 1}.founders(), {step(Operation::make_witness, 2)}), kTooMany);
}

TEST_CASE("Each half of a joint membership needs a copy in every quorum", "[witness][W2]") {
  const Membership before = *Shape{2, 1}.founders();

  CHECK_THAT(refusal(before, {step(Operation::remove, 1), step(Operation::make_witness, 9)}),
             kTooMany);
  // The incoming half would be 3+2, but the outgoing one 1+2.
  CHECK_THAT(refusal(before,
                     {step(Operation::make_voter, 8),
                      step(Operation::make_voter, 9),
                      step(Operation::make_witness, 2)}),
             kTooMany);
}

TEST_CASE("A joint change replaces a witness", "[witness][W2]") {
  const Membership joint = after(*Shape{2, 1}.founders(),
                                 {step(Operation::remove, 3), step(Operation::make_witness, 4)});
  CHECK(joint.is_witness(NodeId{3}));
  CHECK(joint.is_witness(NodeId{4}));

  const Membership left = after(joint, {});
  CHECK(left.find(NodeId{3}) == nullptr);
  CHECK(left.is_witness(NodeId{4}));
}

TEST_CASE("A learner is converted only if it has never published itself", "[witness][W2]") {
  Membership before = after(*voters(2), {{Operation::make_learner, {NodeId{3}, "", {"http://w"}}}});

  const Membership converted = after(before, {step(Operation::make_witness, 3)});
  CHECK(converted.is_witness(NodeId{3}));
  CHECK(converted.learners.empty());
  CHECK(converted.find(NodeId{3})->peer_urls == Strings{"http://w"});

  before = published(before, {.id = NodeId{3}, .store = StoreId{103}});
  CHECK_THAT(refusal(before, {step(Operation::make_witness, 3)}), Catch::Contains("data member"));
}

TEST_CASE("A witness stays a witness, whatever is changed about it", "[witness][W2]") {
  const Membership before = published(*Shape{2, 1}.founders(),
                                      {.id = NodeId{3}, .store = StoreId{103}, .is_witness = true});
  REQUIRE(before.find(NodeId{3})->store == StoreId{103});

  CHECK(after(before, {step(Operation::make_voter, 3)}) == before);
  CHECK(after(before, {step(Operation::make_witness, 3)}) == before);
  CHECK(after(before, {step(Operation::update, 3)}) == before);
  CHECK_THAT(refusal(before, {step(Operation::make_learner, 3)}), Catch::Contains("learner"));
}

TEST_CASE("Removing and adding a member in one change does not change its role", "[witness][W2]") {
  const Membership before =
      published(*Shape{4, 1}.founders(), {.id = NodeId{4}, .store = StoreId{104}});

  CHECK(after(before, {step(Operation::remove, 5), step(Operation::make_voter, 5)})
            .is_witness(NodeId{5}));
  CHECK_FALSE(changed(before, {step(Operation::remove, 5), step(Operation::make_learner, 5)}));
  CHECK_FALSE(changed(before, {step(Operation::remove, 4), step(Operation::make_witness, 4)}));
}

TEST_CASE("What a node publishes under the other role is ignored", "[witness][W2]") {
  const Membership before = *Shape{2, 1}.founders();

  CHECK(published(before, {.id = NodeId{3}, .store = StoreId{103}}) == before);
  CHECK(published(before, {.id = NodeId{2}, .store = StoreId{102}, .is_witness = true}) == before);
}

TEST_CASE("A membership is malformed if a witness does not vote, or if there are too many",
          "[witness][W2]") {
  Membership learner = *Shape{2, 1}.founders();
  learner.voters.pop_back();
  Membership demoted = learner;
  learner.learners = {NodeId{3}};
  demoted.voters_outgoing = Shape{2, 1}.founders()->voters;
  demoted.learners_next = {NodeId{3}};
  Membership outgoing = *Shape{3, 2}.founders();
  outgoing.voters_outgoing = {NodeId{3}, NodeId{4}, NodeId{5}};

  CHECK(code_of(core::check(learner)) == Errc::malformed);
  CHECK(code_of(core::check(demoted)) == Errc::malformed);
  CHECK(code_of(core::check(outgoing)) == Errc::malformed);
  CHECK(code_of(core::check(*Shape{1, 2}.founders())) == Errc::malformed);
  CHECK(code_of(core::check(*Shape{0, 1}.founders())) == Errc::malformed);
}

// --- encodings

TEST_CASE("Memberships and changes with witnesses survive being encoded", "[witness]") {
  const Membership membership = *GENERATE(from_range(all_shapes())).founders();
  const MembershipChange change{.steps = {step(Operation::make_witness, 9)}};

  CHECK(decode_membership(encode(membership)).value() == membership);
  CHECK(decode_membership_change(encode(change)).value() == change);
}

TEST_CASE("Only a witness adds a field to the encoding of a member", "[witness]") {
  Member member{.id = NodeId{3}, .name = "w"};
  CHECK(encode(member).view() == "\x08\x03\x12\x01w");

  member.is_witness = true;
  CHECK(encode(member).view() == "\x08\x03\x12\x01w\x38\x01");
}

TEST_CASE("The operation that makes a witness is number 4, and number 5 is unknown", "[witness]") {
  const auto known = decode_membership_change(Bytes::copy_of("\x12\x02\x08\x04"));

  CHECK(known.value().steps.front().operation == Operation::make_witness);
  CHECK(code_of(decode_membership_change(Bytes::copy_of("\x12\x02\x08\x05"))) == Errc::malformed);
}

// --- on a leader

TEST_CASE("A leader does not convert a member that has stored commands", "[witness][W2]") {
  Cores cores({3, 0});
  const Index last = cores.propose("a");
  const std::uint64_t member = GENERATE(1U, 3U);

  CHECK(cores.change(Operation::make_witness, member) == Errc::invalid_argument);
  CHECK(cores.status(1).last == last);
}

TEST_CASE("A leader that applies its own conversion steps down for good", "[witness][W1]") {
  Cores cores({3, 0}, [](RaftOptions& options) { options.check_membership_changes = false; });

  REQUIRE_FALSE(cores.change(Operation::make_witness, 1));
  CHECK_FALSE(cores.leads(1));

  cores.tick_only(1, 5 * kTimeout);
  CHECK(cores.messages<VoteRequest>(1, 0).empty());
}

TEST_CASE("A single voter keeps leading when it converts a learner that was silent", "[witness]") {
  Cores cores({1, 0});
  cores.start(2, Cores::As::witness);
  REQUIRE_FALSE(cores.change(Operation::make_learner, 2));
  cores.tick(kTimeout + GENERATE(range(0, kTimeout)));  // each distance from the quorum check

  REQUIRE_FALSE(cores.change(Operation::make_witness, 2));

  CHECK_FALSE(cores.within(2 * kTimeout, [&] { return !cores.leads(1); }));
  CHECK(cores.status(2).commit == cores.status(1).last);
}

}  // namespace raftkit::test::witness::membership_test
