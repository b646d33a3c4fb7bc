// A node whose log or state machine makes no progress.
#include <algorithm>
#include <set>
#include <vector>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace stalls_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using Port = DriverGroup::Port;
using Stage = driver::StallReport::Stage;

namespace {

constexpr int kElectionTimeout = 10;  // ticks
constexpr int kStallTimeout = 20;

bool leads(DriverGroup& group, std::uint64_t id) {
  return group.node(id).soft_state().role == Role::leader;
}

std::vector<Stage> stages(DriverGroup& group, std::uint64_t id) {
  std::vector<Stage> all;
  for (const driver::StallReport& report : group.ports(id).stalls)
    all.push_back(report.stage);
  return all;
}

/// Node 1 leads, and its `port` hangs with one command.
void hang_leader(DriverGroup& group, Port port) {
  group.elect(1);
  group.tick_all();
  group.hold(1, port);
  group.propose(1, "stuck");
  group.settle();
}

void cut_off(DriverGroup& group, std::uint64_t id) {
  group.hold(id, Port::network);
  group.node(1).on_peer({NodeId{id}, PeerState::disconnected});
}

std::set<std::uint64_t> leaders_among(DriverGroup& group, std::set<std::uint64_t> ids) {
  std::erase_if(ids, [&](std::uint64_t id) { return !leads(group, id); });
  return ids;
}

}  // namespace

TEST_CASE("A leader whose log or state machine hangs hands over and says so", "[driver][stall]") {
  const Port port = GENERATE(Port::disk, Port::state_machine);
  DriverGroup group({});
  hang_leader(group, port);

  group.tick_all(kStallTimeout);
  REQUIRE(leads(group, 1));
  group.tick_all();

  CHECK(leads(group, 2));
  CHECK(group.node(1).handover().is_stalled());
  REQUIRE(stages(group, 1) == std::vector{Stage::began, Stage::handing_over});
  CHECK((group.ports(1).stalls[1].part == driver::StallReport::Part::log) == (port == Port::disk));
}

TEST_CASE("Others serve after a stalled leader's hand-over, and it catches up", "[driver][stall]") {
  const Port port = GENERATE(Port::disk, Port::state_machine);
  DriverGroup group({});
  hang_leader(group, port);
  group.tick_all(kStallTimeout + 1);

  const auto read = group.read(2);
  const auto write = group.propose(3, "after");
  group.settle();
  CHECK((read->count == 1 && !read->code));
  CHECK((write->count == 1 && !write->code));

  group.resume(1, port);
  group.tick_all(2);
  CHECK_FALSE(group.node(1).handover().is_stalled());
  CHECK(stages(group, 1).back() == Stage::ended);
  CHECK(group.applied(1) == group.applied(2));
}

TEST_CASE("A stalled node is not elected while another can be, whatever its priority",
          "[driver][stall]") {
  const Port port = GENERATE(Port::disk, Port::state_machine);
  DriverGroup group({.voters = 5, .tune = [](driver::DriverOptions& options) {
                       options.raft.priority = options.raft.id == NodeId{1} ? 9 : 0;
                     }});
  hang_leader(group, port);
  group.tick_all(kStallTimeout + 2);
  REQUIRE(leads(group, 2));

  const auto back = group.transfer(2, NodeId{1});
  group.tick_all(kElectionTimeout + 2);
  CHECK(back->code == Errc::transfer_aborted);
  REQUIRE(leads(group, 2));

  group.hold(2, Port::network);
  group.tick(1, 2 * kElectionTimeout);  // its timeout comes first
  CHECK(group.node(1).soft_state().role == Role::follower);
  std::set<std::uint64_t> leaders;
  for (int ticks = 0; ticks < 3 * kElectionTimeout; ++ticks) {
    group.tick_all();
    leaders.merge(leaders_among(group, {1, 3, 4, 5}));
  }
  CHECK((!leaders.empty() && !leaders.contains(1)));
}

TEST_CASE("A stalled node that alone can be elected leads only to hand over", "[driver][stall]") {
  DriverGroup group({});
  group.elect(1);
  group.hold(2, Port::state_machine);
  group.hold(3, Port::network);
  group.propose(1, "missing on node 3");
  group.tick_all(kStallTimeout + 2);
  REQUIRE(group.node(2).handover().is_stalled());

  group.hold(1, Port::network);
  group.resume(3, Port::network);
  group.tick_all(8 * kElectionTimeout);

  CHECK(leads(group, 3));
  CHECK(group.applied(3) == std::vector<std::string>{"missing on node 3"});
}

TEST_CASE("A hung leader tries the next voter when one declines", "[driver][stall]") {
  DriverGroup group({.voters = 5});
  group.elect(1);
  group.hold(2, Port::state_machine);
  hang_leader(group, Port::disk);

  group.tick_all(kStallTimeout + kElectionTimeout + 2);

  CHECK(leads(group, 3));
}

TEST_CASE("A leader whose state machine hangs votes for its successor", "[driver][stall]") {
  DriverGroup group({});
  hang_leader(group, Port::state_machine);
  cut_off(group, 2);

  group.tick_all(kStallTimeout + 1);

  CHECK(leads(group, 3));
}

TEST_CASE("A leader whose log hangs stays if the others could not elect one", "[driver][stall]") {
  const std::size_t voters = GENERATE(1U, 2U, 3U);
  DriverGroup group({.voters = voters});
  hang_leader(group, Port::disk);
  if (voters == 3) cut_off(group, 3);
  const Term term = group.node(1).term();

  group.tick_all(6 * kStallTimeout);

  CHECK(leads(group, 1));
  CHECK(group.node(1).term() == term);
  CHECK(stages(group, 1) == std::vector{Stage::began});
}

TEST_CASE("A follower that waits for entries from the hung disk counts as an elector",
          "[driver][stall]") {
  DriverGroup group(
      {.tune = [](driver::DriverOptions& options) { options.raft.log_window_bytes = 0; }});
  group.elect(1);
  group.hold(3, Port::network);
  group.propose(1, "a");
  group.propose(1, "b");
  hang_leader(group, Port::disk);
  group.resume(3, Port::network);

  group.tick_all(kStallTimeout + 2);

  REQUIRE_FALSE(group.ports(1).fetches.empty());
  CHECK(leads(group, 2));
  CHECK(group.applied(3) == std::vector<std::string>{"a", "b", "stuck"});
}

TEST_CASE("A new voter that waits for a snapshot from the hung disk counts as an elector",
          "[driver][stall]") {
  DriverGroup group(
      {.voters = 2,
       .tune = [](driver::DriverOptions& options) { options.snapshots.snapshot_count = 10; },
       .joining = {3}});
  group.elect(1);
  for (int command = 0; command < 30; ++command) {
    group.propose(1, "compacted");
    group.settle();
  }
  group.hold(3, Port::network);
  const auto added = group.change(1, MemberOperation::make_voter, 3);
  group.settle();
  REQUIRE((added->count == 1 && !added->code));
  group.hold(1, Port::saves);
  group.hold(1, Port::disk);
  const auto stuck = group.propose(2, "stuck");
  group.resume(3, Port::network);

  group.tick_all(kStallTimeout + kElectionTimeout);

  // The leader's newest snapshot is older than node 3's membership, so it has begun another.
  REQUIRE_FALSE(group.ports(1).saves.empty());
  CHECK(leads(group, 2));
  CHECK((stuck->count == 1 && !stuck->code));
}

TEST_CASE("A frozen follower whose entries are compacted does not count as an elector",
          "[driver][stall]") {
  DriverGroup group({.tune = [](driver::DriverOptions& options) {
    options.snapshots.snapshot_count = 10;
    options.raft.max_inflight_messages = 2;
  }});
  group.elect(1);
  group.hold(3, Port::network);  // its connection stays open
  for (int command = 0; command < 30; ++command) {
    group.propose(1, "compacted");
    group.settle();
  }
  group.tick_all(2 * kElectionTimeout);
  group.hold(1, Port::disk);
  group.propose(1, "stuck");

  group.tick_all(3 * kStallTimeout);

  CHECK(leads(group, 1));
  CHECK(stages(group, 1) == std::vector{Stage::began});
}

TEST_CASE("A stall that is long over does not delay the next hand-over", "[driver][stall]") {
  DriverGroup group({});
  hang_leader(group, Port::disk);
  group.tick_all(kStallTimeout - 1);
  group.resume(1, Port::disk);
  group.tick_all(2 * kStallTimeout);

  hang_leader(group, Port::disk);
  group.tick_all(kStallTimeout + 2);

  CHECK(leads(group, 2));
}

TEST_CASE("A leader that hangs while it syncs a removal hands over without the removed member",
          "[driver][stall]") {
  DriverGroup group({.voters = 4});
  group.elect(1);
  group.hold(1, Port::disk);
  const auto removed =
      group.request_change(2, {.steps = {{MemberOperation::remove, {.id = NodeId{4}}, true}}});
  group.tick_all(2);
  REQUIRE((removed->count == 1 && !removed->code));
  cut_off(group, 4);

  group.tick_all(kStallTimeout + kElectionTimeout);

  CHECK((leads(group, 2) || leads(group, 3)));
}

TEST_CASE("A leader that hangs while it syncs an addition counts on the new voter",
          "[driver][stall]") {
  DriverGroup group({.joining = {4}});
  group.elect(1);
  group.hold(1, Port::disk);
  const auto added = group.change(2, MemberOperation::make_voter, 4);
  group.tick_all(2);
  REQUIRE((added->count == 1 && !added->code));

  group.tick_all(kStallTimeout + kElectionTimeout);

  CHECK((leads(group, 2) || leads(group, 3)));
}

TEST_CASE("Disks or state machines that are all slow cause no election", "[driver][stall]") {
  const Port port = GENERATE(Port::disk, Port::state_machine);
  const int ticks_per_call = GENERATE(kStallTimeout + 5, 6 * kStallTimeout);
  DriverGroup group({});
  group.elect(1);
  const Term term = group.node(1).term();

  for (int call = 0; call < 3; ++call) {
    for (const std::uint64_t id : {1U, 2U, 3U})
      group.hold(id, port);
    group.propose(1, "slow");
    group.tick_all(ticks_per_call);
    group.resume(2, port);
    group.resume(3, port);
    if (port == Port::disk) group.tick_all(3);  // the leader's is the last one
    group.resume(1, port);
    group.tick_all(kElectionTimeout);
  }

  CHECK(leads(group, 1));
  CHECK(group.node(1).term() == term);
}

TEST_CASE("A leader that is slower than the others stays while it makes progress",
          "[driver][stall]") {
  const Port port = GENERATE(Port::disk, Port::state_machine);
  DriverGroup group({});
  group.elect(1);

  for (const int ticks : {kStallTimeout - 2, kStallTimeout + 10, 2 * kStallTimeout}) {
    group.hold(1, port);
    group.propose(1, "slow");
    group.tick_all(ticks);
    group.resume(1, port);
    group.settle();
  }
  CHECK(leads(group, 1));
  CHECK(stages(group, 1).empty());

  hang_leader(group, port);
  group.tick_all(5 * kStallTimeout + 1);
  CHECK(leads(group, 2));
}

}  // namespace stalls_test
