// A planned stop or removal leaves the outcome of no command unknown.
#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test::planned_ends_test {

using Port = DriverGroup::Port;

struct Group : DriverGroup {
  Group() : DriverGroup({}) {
    elect(1);
    tick_all(3);
  }
  void dismiss(std::uint64_t member) {
    for (const NodeId peer : {NodeId{1}, NodeId{2}})
      node(member).on_peer(
          {peer, PeerState::rejected, Error(Errc::peer_not_found), PeerReport::By::peer});
    settle();
  }
};

TEST_CASE("A stop waits for its commands, but only for an election timeout", "[driver][stop]") {
  Group group;
  const std::uint64_t member = GENERATE(1U, 2U);
  const bool is_stuck = GENERATE(false, true);
  bool may_end = false;
  group.hold(member, Port::network);
  const auto answer = group.propose(member, "a");
  group.settle();
  group.node(member).begin_stop([&] { may_end = true; }, driver::Driver::HandOver::skip);
  group.tick_all(2);
  CHECK_FALSE(may_end);

  if (!is_stuck) group.resume(member, Port::network);
  group.tick(member, is_stuck ? 10 : 1);
  group.settle();

  CHECK(may_end);
  CHECK(answer->count == (is_stuck ? 0 : 1));
}

TEST_CASE("A stop waits for slow disks while it hears its group, but sends nothing new",
          "[driver][stop]") {
  Group group;
  const std::uint64_t member = GENERATE(1U, 2U);
  const bool is_hung = GENERATE(false, true);
  bool may_end = false;
  for (const std::uint64_t each : {1U, 2U, 3U})
    group.hold(each, Port::disk);
  const auto answer = group.propose(member, "a");
  group.settle();
  group.node(member).begin_stop([&] { may_end = true; }, driver::Driver::HandOver::skip);
  group.tick_all(15);
  CHECK_FALSE(may_end);

  for (const std::uint64_t each : {1U, 2U, 3U}) {
    if (!is_hung) group.resume(each, Port::disk);
  }
  group.tick_all(is_hung ? static_cast<int>(group.node(1).options().request_timeout_ticks) : 2);

  CHECK(may_end);
  CHECK(answer->code == (is_hung ? make_error_code(Errc::commit_unknown) : error_code()));
}

TEST_CASE("A stop that waits no longer sends no command to a new leader", "[driver][stop]") {
  DriverGroup group({});
  const auto answer = group.propose(2, "a");
  group.node(2).begin_stop([] {});

  group.elect(1);
  group.node(2).end_stop();

  CHECK(answer->code == Errc::stopped);
}

TEST_CASE("No command of a member is appended behind its removal", "[driver][removal]") {
  Group group;
  const bool has_seen_removal = GENERATE(false, true);
  const auto transition = GENERATE(Transition::automatic, Transition::joint_implicit);
  group.is_lost = [&](const Envelope& each) {
    if (has_seen_removal) CHECK_FALSE(std::holds_alternative<ProposeRequest>(each.message));
    return std::holds_alternative<AppendResponse>(each.message) ||
           (!has_seen_removal && std::holds_alternative<AppendRequest>(each.message));
  };
  group.request_change(1, {transition, {{MemberOperation::remove, {NodeId{3}}}}});
  group.tick_all();
  const Index removal = group.node(1).status().last;

  const auto answer = group.propose(3, "a");
  group.tick_all();
  group.node(3).end_stop();

  CHECK(group.node(1).status().last == removal);
  CHECK(answer->code == Errc::stopped);
}

TEST_CASE("A member that has asked for its removal forwards nothing until it knows the outcome",
          "[driver][removal]") {
  Group group;
  const bool is_removed = GENERATE(false, true);
  group.is_lost = [&](const Envelope& each) {
    return is_removed ? each.to == NodeId{3} : std::holds_alternative<ProposeRequest>(each.message);
  };
  group.request_change(3, {.steps = {{MemberOperation::remove, {NodeId{3}}}}});
  group.tick_all(2);
  REQUIRE(group.node(1).membership()->contains(NodeId{3}) != is_removed);

  const auto answer = group.propose(3, "a");
  group.settle();
  if (is_removed) {
    group.node(3).end_stop();
  } else {
    group.is_lost = [](const Envelope&) { return false; };
    group.node(3).on_peer({NodeId{1}, PeerState::disconnected});
    group.node(3).on_peer({NodeId{1}, PeerState::connected});
    group.tick_all(2);
  }

  CHECK(answer->count == 1);
  CHECK(answer->code == (is_removed ? make_error_code(Errc::stopped) : error_code()));
}

TEST_CASE("A command that is queued behind a member's own removal stays in the queue",
          "[driver][removal]") {
  Group group;
  group.is_lost = [](const Envelope& each) { return each.to == NodeId{3}; };
  group.node(3).on_peer({NodeId{1}, PeerState::disconnected});
  group.request_change(3, {.steps = {{MemberOperation::remove, {NodeId{3}}}}});
  const auto answer = group.propose(3, "a");
  if (GENERATE(false, true))
    group.request_change(3, {.steps = {{MemberOperation::remove, {NodeId{2}}}}});

  group.node(3).on_peer({NodeId{1}, PeerState::connected});
  group.tick_all(2);
  REQUIRE_FALSE(group.node(1).membership()->contains(NodeId{3}));
  group.node(3).end_stop();

  CHECK(answer->code == Errc::stopped);
}

TEST_CASE("A member whose slow disk stores its removal and the commit at once forwards nothing",
          "[driver][removal]") {
  Group group;
  group.hold(3, Port::disk);
  group.change(1, MemberOperation::remove, 3);
  group.tick_all();
  const auto answer = group.propose(3, "a");
  group.is_lost = [](const Envelope& each) {
    CHECK_FALSE(std::holds_alternative<ProposeRequest>(each.message));
    return false;
  };

  FakePorts& ports = group.ports(3);
  for (const PersistBatch& write : std::exchange(ports.writes, {}))
    group.node(3).persisted(write.id, {});
  group.settle();
  group.node(3).end_stop();

  CHECK(answer->code == Errc::stopped);
}

TEST_CASE("A removed member applies its callers' commands before it stops", "[driver][removal]") {
  Group group;
  group.hold(3, Port::state_machine);
  const auto answer = group.propose(3, "a");
  group.tick_all();
  group.change(1, MemberOperation::remove, 3);
  group.tick_all();
  group.dismiss(3);

  group.resume(3, Port::state_machine);
  group.settle();

  CHECK((answer->count == 1 && !answer->code));
  CHECK(group.ports(3).failures.at(0) == Errc::removed);
}

}  // namespace raftkit::test::planned_ends_test
