// Drivers in a group with a witness: conversion, older versions, and leaders whose disk fails.
#include <algorithm>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"
#include "unit/witness/shapes.hpp"

namespace raftkit::test::witness::driver_test {

using Port = DriverGroup::Port;

/// Member 1 leads, and all founders have published themselves.
struct Group : DriverGroup {
  /// A `newcomer` other than 0 is started as a witness that the founders do not know yet.
  explicit Group(Shape shape, std::uint64_t newcomer = 0)
      : DriverGroup({.tune =
                         [newcomer](driver::DriverOptions& options) {
                           options.raft.pre_vote = options.raft.check_quorum = true;
                           options.self.is_witness |= options.raft.id.value == newcomer;
                         },
                     .joining = newcomer == 0 ? std::set<std::uint64_t>() : std::set{newcomer},
                     .founders = shape.founders()}) {
    elect(1);
    tick_all(4);
  }

  bool leads(std::uint64_t id) { return node(id).soft_state().role == Role::leader; }
  bool is_witness(std::uint64_t id) { return node(1).membership()->is_witness(NodeId{id}); }
  /// Lets a few ticks pass, and returns how the request has ended.
  error_code outcome(const std::shared_ptr<Answer>& answer) {
    tick_all(3);
    return answer->count == 1 ? answer->code : make_error_code(Errc::timed_out);
  }
  void disconnect(std::uint64_t id) {
    hold(id, Port::network);
    node(1).on_peer({NodeId{id}, PeerState::disconnected});
    settle();
  }
  template <class Kind>
  std::vector<Kind> events(std::uint64_t id) {
    std::vector<Kind> found;
    for (const Event& event : ports(id).events) {
      if (const auto* kind = std::get_if<Kind>(&event)) found.push_back(*kind);
    }
    return found;
  }
  /// Returns to whom member 1 has tried to hand over.
  Ids successors() {
    Ids ids;
    for (const auto& started : events<event::TransferStarted>(1))
      ids.push_back(started.target.value);
    return ids;
  }
};

TEST_CASE("A founding witness publishes itself and applies no command", "[witness][driver]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Group group(shape);

  REQUIRE_FALSE(group.outcome(group.propose(shape.data, "a")));

  CHECK(group.node(shape.witness()).is_published());
  CHECK(group.node(shape.witness()).applied_index() == group.node(1).applied_index());
  CHECK(group.applied(shape.witness()).empty());
  CHECK(group.applied(1) == Strings{"a"});
}

TEST_CASE("A removal waits until the witness on which it leaves the quorum has run",
          "[witness][driver]") {
  DriverGroup group({.founders = Shape{2, 1}.founders()});
  group.hold(3, Port::network);
  group.elect(1);
  group.tick_all(4);
  const auto removal = [&] {
    const auto answer = group.change(1, MemberOperation::remove, 2);
    group.tick_all(3);
    REQUIRE(answer->count == 1);
    return answer->code;
  };

  CHECK(removal() == Errc::not_caught_up);

  group.resume(3, Port::network);
  group.tick_all(5 * kTimeout);
  CHECK_FALSE(removal());
}

TEST_CASE("The gauge and the status follow the leader's reliance", "[witness][driver]") {
  Group group({2, 1});
  const int changes = group.ports(1).status_changes;

  group.disconnect(2);
  CHECK(group.metrics().gauges[GaugeMetric::relies_on_witness] == 1);
  CHECK(group.ports(1).status_changes == changes + 1);

  group.resume(2, Port::network);
  group.tick_all(2);
  CHECK(group.metrics().gauges[GaugeMetric::relies_on_witness] == 0);
  CHECK(group.ports(1).status_changes == changes + 2);
}

// --- conversion

TEST_CASE("A witness that was added as a learner has itself converted", "[witness][driver]") {
  Group group({GENERATE(1U, 2U), 0}, 3);
  group.propose(1, "a");

  REQUIRE_FALSE(group.outcome(group.change(1, MemberOperation::make_learner, 3)));
  group.tick_all(5 * kTimeout);

  CHECK(group.is_witness(3));
  CHECK(group.node(3).is_published());
  CHECK(group.applied(3).empty());
  CHECK(group.events<event::MembershipChangeRefused>(3).empty());
}

TEST_CASE("A witness warns and keeps asking while the witnesses would be a majority",
          "[witness][driver]") {
  Group group({1, 1}, 3);
  REQUIRE_FALSE(group.outcome(group.change(1, MemberOperation::make_learner, 3)));

  group.tick_all(4 * kTimeout);
  CHECK(group.events<event::MembershipChangeRefused>(3).size() == 2);
  CHECK(group.node(1).membership()->is_learner(NodeId{3}));
  CHECK(group.node(1).membership()->find(NodeId{3})->store == StoreId{0});

  REQUIRE_FALSE(group.outcome(group.change(1, MemberOperation::remove, 2)));
  group.tick_all(2 * kTimeout);
  CHECK(group.is_witness(3));
}

TEST_CASE("A data member that was added as a witness fails without binding its data directory",
          "[witness][driver]") {
  DriverGroup group({.voters = 2, .joining = {3}});
  group.elect(1);
  group.change(1, MemberOperation::make_witness, 3);
  group.settle();

  // An append without entries names the leader, and does not show the role.
  group.node(3).receive({{}, NodeId{1}, NodeId{3}, group.node(1).term(), AppendRequest{}});
  group.settle();
  group.tick_all(2);

  REQUIRE(group.ports(3).failures.size() == 1);
  CHECK(group.ports(3).failures.front() == Errc::is_witness);
  CHECK(group.node(1).membership()->find(NodeId{3})->store == StoreId{0});
}

TEST_CASE("A witness can be added while a member is down", "[witness][driver]") {
  Group group({3, GENERATE(0U, 1U)}, 5);
  group.disconnect(3);

  CHECK_FALSE(group.outcome(group.change(1, MemberOperation::make_witness, 5)));
}

// --- handing over

TEST_CASE("A stalled leader hands over to the other data member", "[witness][driver]") {
  const Port port = GENERATE(Port::disk, Port::state_machine);
  Group group({2, 1});
  group.hold(1, port);
  group.propose(1, "stuck");

  group.tick_all(3 * kTimeout);

  CHECK(group.successors() == Ids{2});
  CHECK(group.leads(2));
  CHECK_FALSE(group.outcome(group.propose(2, "after")));
  CHECK(group.applied(2) == Strings{"stuck", "after"});
}

TEST_CASE("A leader with a full disk and no pending entry hands over", "[witness][driver]") {
  Group group({2, 1});
  group.hold(1, Port::disk);
  group.node(1).log_is_full(Errc::out_of_space);

  group.tick_all(5 * kTimeout);

  CHECK(group.successors() == Ids{2});
  CHECK_FALSE(group.outcome(group.propose(2, "after")));
}

TEST_CASE("A leader with a full disk hands over to the other data member", "[witness][driver]") {
  Group group({2, 1});
  group.hold(1, Port::disk);
  group.propose(1, "held");
  group.settle();
  group.node(1).log_is_full(Errc::out_of_space);

  group.tick_all(4 * kTimeout);

  CHECK(group.successors() == Ids{2});
  CHECK_FALSE(group.outcome(group.propose(2, "after")));
  CHECK(group.applied(2) == Strings{"held", "after"});
}

TEST_CASE("A leader with a failing disk stays if its successor could not be elected without it",
          "[witness][driver]") {
  Group group({4, 1});
  group.disconnect(4);
  group.disconnect(GENERATE(3U, 5U));
  group.hold(1, Port::disk);
  group.propose(1, "held");
  group.settle();
  if (GENERATE(true, false)) group.node(1).log_is_full(Errc::out_of_space);

  group.tick_all(4 * kTimeout);

  CHECK(group.successors().empty());
}

TEST_CASE("A leader with only the witness left tries no hand-over", "[witness][driver]") {
  Group group({2, 1});
  group.disconnect(2);
  group.hold(1, Port::state_machine);
  group.propose(1, "stuck");
  group.tick_all(4 * kTimeout);
  REQUIRE(group.node(1).handover().is_stalled());
  CHECK(group.ports(1).stalls.size() == 1);

  CHECK(group.transfer(1, std::nullopt)->code == Errc::transfer_aborted);
  CHECK(group.transfer(1, NodeId{3})->code == Errc::is_witness);

  group.resume(1, Port::state_machine);
  group.settle();
  const auto is_stopped = std::make_shared<bool>(false);
  group.node(1).begin_stop([is_stopped] { *is_stopped = true; });
  CHECK(*is_stopped);
}

TEST_CASE("A leader hands over if its disk alone is always slow", "[witness][W11]") {
  const bool are_both_slow = GENERATE(false, true);
  const bool fills_memory = GENERATE(false, true);
  Group group({2, 1});

  for (int write = 0; write < 3; ++write) {
    CHECK((write == 2 || group.successors().empty()));
    group.hold(1, Port::disk);
    if (are_both_slow) group.hold(2, Port::disk);
    group.propose(1, "a");
    group.node(1).set_short_of_memory(fills_memory);
    group.tick_all(kTimeout + 2);
    group.node(1).set_short_of_memory(false);
    group.resume(1, Port::disk);
    group.resume(2, Port::disk);
    group.settle();
  }

  CHECK(group.leads(are_both_slow ? 1 : 2));
}

TEST_CASE("A write that has queued up behind a slow one counts as the second", "[witness][W11]") {
  Group group({2, 1});
  group.hold(1, Port::disk);
  for (const char* command : {"a", "b"}) {
    group.propose(1, command);
    group.settle();
  }
  group.tick_all(kTimeout + 2);

  auto& writes = group.ports(1).writes;
  group.node(1).persisted(writes.front().id, {});
  writes.erase(writes.begin());
  group.tick_all(kTimeout + 2);

  CHECK(group.successors().size() == 1);
}

TEST_CASE("An empty witness elects a founder, but no member that may lack writes", "[witness]") {
  DriverGroup group({.tune = [](driver::DriverOptions& options) { options.raft.pre_vote = true; },
                     .founders = Shape().founders()});
  const auto without = [&](NodeId absent) {
    group.is_lost = [absent](const Envelope& each) {
      return each.from == absent || each.to == absent;
    };
  };
  // For member 1, a witness that has never run looks just as one that has lost its directory.
  const bool has_run = GENERATE(false, true);
  without(NodeId{has_run ? 3U : 2U});
  group.elect(has_run ? 2 : 1);
  without(NodeId{2});

  group.tick_all(10 * kTimeout);

  CHECK(group.node(1).leads() == !has_run);
  group.is_lost = [](const Envelope&) { return false; };
  group.tick_all(10 * kTimeout);
  CHECK(group.node(3).soft_state().leader);
}

}  // namespace raftkit::test::witness::driver_test
