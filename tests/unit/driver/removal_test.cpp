// Removals: the leader's hand-over, and the sync before the acknowledgement.
#include <algorithm>
#include <variant>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace removal_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using Port = DriverGroup::Port;

namespace {

MembershipChange change_of(MemberOperation operation, std::uint64_t whom) {
  return {.steps = {{operation, {.id = NodeId{whom}}, true}}};
}

DriverGroup::Options without_promotions(std::size_t voters) {
  return {.voters = voters,
          .tune = [](driver::DriverOptions& options) { options.promote_learners = false; }};
}

bool is_ok(const std::shared_ptr<Answer>& answer) {
  return answer->count == 1 && !answer->code;
}

/// Completes the writes that wait now at a node whose disk is held.
void write_once(DriverGroup& group, std::uint64_t id) {
  group.settle();
  for (const PersistBatch& batch : std::exchange(group.ports(id).writes, {}))
    group.node(id).persisted(batch.id, {});
  group.settle();
}

bool syncs_commit_index(DriverGroup& group, std::uint64_t id, Index index) {
  const auto& writes = group.ports(id).writes;
  return std::any_of(writes.begin(), writes.end(), [&](const PersistBatch& batch) {
    return batch.needs_sync() && batch.hard_state && batch.hard_state->commit >= index;
  });
}

}  // namespace

TEST_CASE("A leader that loses its vote has a successor at once, and no proposal is lost",
          "[driver][membership][thesis:4.2.2]") {
  const std::size_t voters = GENERATE(2U, 3U, 5U);
  MembershipChange change =
      change_of(GENERATE(MemberOperation::remove, MemberOperation::make_learner), 1);
  change.transition = GENERATE(Transition::automatic, Transition::joint_implicit);
  DriverGroup group(without_promotions(voters));
  group.elect(1);

  const auto changed = group.request_change(2, change);
  const auto meanwhile = group.propose(2, "meanwhile");
  group.settle();
  const auto after = group.propose(2, "after");
  group.settle();

  CHECK(is_ok(changed));
  CHECK(is_ok(meanwhile));
  CHECK(is_ok(after));
  CHECK_FALSE(group.node(2).membership()->is_voter(NodeId{1}));
  CHECK(group.node(2).soft_state().leader != NodeId{1});
  CHECK(group.applied(2) == std::vector<std::string>{"meanwhile", "after"});
}

TEST_CASE("A removed leader names a successor that works", "[driver][membership]") {
  const std::uint64_t damaged = GENERATE(2U, 4U);
  const std::uint64_t sound = 6 - damaged;
  DriverGroup group({.voters = 4, .tune = [](driver::DriverOptions& options) {
                       options.max_repairs = 1;
                       options.kind = StateMachineKind::on_disk;
                     }});
  group.elect(1);
  group.node(damaged).repairs().report_damage(Errc::damaged, UntilRepaired::keep_serving);
  group.tick_all(3);
  REQUIRE_FALSE(group.node(1).reports().health_of(NodeId{damaged}).works());

  MembershipChange change = change_of(MemberOperation::remove, 1);
  if (GENERATE(false, true)) change.steps.push_back(change_of(MemberOperation::remove, 3).steps[0]);
  const auto removed = group.request_change(sound, change);
  group.settle();

  CHECK(is_ok(removed));
  const auto leader = group.node(sound).soft_state().leader;
  CHECK((leader == NodeId{sound} || leader == NodeId{3}));
}

TEST_CASE("A leader that is asked to remove itself hands over first", "[driver][membership]") {
  DriverGroup group(without_promotions(2));
  group.elect(1);

  const MembershipChange change = change_of(MemberOperation::remove, 1);
  std::shared_ptr<Answer> removed;
  SECTION("and its successor commits the change") {
    removed = group.request_change(1, change);
    group.settle();
    REQUIRE(group.node(2).soft_state().role == Role::leader);
    CHECK(group.node(2).membership()->is_voter(NodeId{1}));
    group.tick_all();
  }
  SECTION("and asks again if its successor is not ready for a change") {
    group.hold(2, Port::state_machine);
    group.propose(1, "not applied on node 2");
    group.settle();
    removed = group.request_change(1, change);
    group.tick_all(3);
    CHECK(removed->count == 0);
    group.resume(2, Port::state_machine);
    group.tick_all(2);
  }
  SECTION("and commits the change itself if the hand-over fails") {
    removed = group.request_change(1, change);
    group.node(1).flush();
    group.ports(1).sent.clear();
    group.tick_all(13);
  }

  CHECK(is_ok(removed));
  CHECK(group.node(2).membership()->voters == std::vector{NodeId{2}});
  CHECK(group.node(2).soft_state().role == Role::leader);
}

TEST_CASE("Followers neither wait for a removed leader that names no successor nor forward to it",
          "[driver][membership]") {
  DriverGroup group(without_promotions(3));
  group.elect(1);
  group.hold(1, Port::disk);  // node 1 commits its removal and never gets to apply it
  group.change(1, MemberOperation::remove, 1);
  group.hold(2, Port::disk);
  write_once(group, 2);
  group.hold(1, Port::network);
  const auto lost = group.propose(2, "forwarded before the removal was applied");
  group.settle();
  group.resume(2, Port::disk);
  group.settle();
  REQUIRE_FALSE(group.node(2).membership()->contains(NodeId{1}));

  const auto held = group.propose(2, "held");
  group.tick_all(3);
  REQUIRE(group.ports(2).alarm);
  group.node(2).alarm();
  group.settle();

  CHECK(group.node(2).soft_state().role == Role::leader);
  CHECK(is_ok(held));
  group.tick_all(7);
  CHECK(lost->code == Errc::commit_unknown);
}

TEST_CASE("A membership change is acknowledged only when its commit index is synced",
          "[driver][membership]") {
  const std::uint64_t asked = GENERATE(1U, 2U);
  DriverGroup group(without_promotions(3));
  group.elect(1);
  group.hold(3, Port::network);
  group.hold(asked, Port::disk);

  const auto removed = group.request_change(asked, change_of(MemberOperation::remove, 3));
  write_once(group, asked);  // the entry

  const RaftStatus status = group.node(asked).status();
  REQUIRE(status.commit == status.last);
  CHECK(syncs_commit_index(group, asked, status.commit));
  CHECK(removed->count == 0);
  write_once(group, asked);
  CHECK(is_ok(removed));
}

TEST_CASE("A member acknowledges its own removal only when the leader has synced it",
          "[driver][membership]") {
  DriverGroup group(without_promotions(2));
  group.elect(1);
  group.hold(1, Port::disk);

  const auto removed = group.request_change(2, change_of(MemberOperation::remove, 2));
  write_once(group, 1);
  group.tick_all(3);

  REQUIRE(group.node(1).status().commit == group.node(1).status().last);
  CHECK(removed->count == 0);
  write_once(group, 1);
  CHECK(is_ok(removed));
}

TEST_CASE("The commit index of a command is not synced", "[driver]") {
  DriverGroup group(without_promotions(2));
  group.elect(1);
  group.hold(1, Port::disk);

  const auto answer = group.propose(1, "a");
  write_once(group, 1);

  CHECK(is_ok(answer));
  CHECK_FALSE(syncs_commit_index(group, 1, answer->index));
}

}  // namespace removal_test
