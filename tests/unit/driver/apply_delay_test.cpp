// For how long a replica may hold committed commands.
#include <catch2/catch.hpp>

#include "support/driver_group.hpp"

namespace raftkit::test::apply_delay {

using driver::ApplyDelay;

/// Member 1 leads, and all have applied some commands. Member 2 then stops applying.
struct BusyGroup : DriverGroup {
  explicit BusyGroup(std::uint32_t election_timeout_ticks = 10)
      : DriverGroup({.tune = [=](driver::DriverOptions& options) {
          options.raft.election_timeout_ticks = election_timeout_ticks;
        }}) {
    elect(1);
    for (int each = 0; each < 5; ++each)
      commit(1);
    hold(2, Port::state_machine);
  }

  void commit(std::uint64_t caller, const std::string& command = "a") {
    propose(caller, command);
    settle();
  }
  ApplyDelay delay() { return node(2).apply_delay(/*is_watched=*/false); }
};

TEST_CASE("A replica holds the commands of others, until a caller or Raft needs them") {
  BusyGroup group;
  group.commit(3);
  REQUIRE(group.delay() == ApplyDelay::until_tick);

  SECTION("its own command, once that is committed") {
    group.hold(1, DriverGroup::Port::disk);
    group.hold(3, DriverGroup::Port::disk);
    group.commit(2);
    CHECK(group.delay() == ApplyDelay::until_tick);
    group.resume(1, DriverGroup::Port::disk);
    group.settle();
  }
  SECTION("a read") {
    group.read(2);
  }
  SECTION("a new term") {
    REQUIRE(group.transfer(1, NodeId{2}) != nullptr);
    group.settle();
    REQUIRE(group.node(2).leads());
  }
  SECTION("too many bytes") {
    group.commit(3, std::string(64 << 10, 'b'));
  }
  SECTION("a leader that wants to sleep again") {
    group.node(2).on_sleep();
    group.commit(3);
  }

  CHECK(group.delay() == ApplyDelay::none);
}

TEST_CASE("A replica that is watched, or has a short election timeout, waits for no tick") {
  BusyGroup usual;
  BusyGroup hasty(4);
  usual.commit(3);
  hasty.commit(3);

  CHECK(usual.node(2).apply_delay(/*is_watched=*/true) != ApplyDelay::until_tick);
  CHECK(hasty.delay() != ApplyDelay::until_tick);
}

}  // namespace raftkit::test::apply_delay
