// The early campaigns of two followers whose leader has died must not disturb each other.
#include <catch2/catch.hpp>

#include "support/driver_group.hpp"

namespace raftkit::test::failover_test {

namespace {

void see_leader_die(DriverGroup& group, std::uint64_t id) {
  group.node(id).on_peer({NodeId{1}, PeerState::disconnected});
  group.node(id).on_peer({NodeId{1}, PeerState::refused});
}

}  // namespace

TEST_CASE("A member that votes for another postpones its own next campaign", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  group.hold(1, DriverGroup::Port::network);
  see_leader_die(group, 2);
  const bool has_campaigned = GENERATE(false, true);
  if (has_campaigned) group.node(2).alarm();  // Node 3 is still loyal, and refuses.
  group.settle();
  REQUIRE(group.node(2).soft_state().role ==
          (has_campaigned ? Role::pre_candidate : Role::follower));

  see_leader_die(group, 3);
  group.ports(2).alarm.reset();
  group.node(3).alarm();
  group.settle();

  CHECK(group.ports(2).alarm);  // It has replaced the earlier one.
  CHECK(group.node(3).soft_state().role == Role::leader);
}

}  // namespace raftkit::test::failover_test
