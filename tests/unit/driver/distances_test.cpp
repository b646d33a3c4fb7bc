// Which replicas are current, and which are worth a transfer of the leadership (C7, C8).
#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test::distances {

using Port = DriverGroup::Port;

constexpr int kTimeout = 10;  // ticks
constexpr NodeId kThird{3};

/// Node 1 leads.
struct Trio : DriverGroup {
  Trio() : DriverGroup({}) {
    elect(1);
    pass(2);
  }

  /// Lets ticks pass on the clocks too. If it `writes`, each tick has a command.
  void pass(int ticks, bool writes = false) {
    for (; ticks > 0; --ticks) {
      if (writes) propose(1, "a");
      settle();
      tick_all();
      for (std::uint64_t id = 1; id <= 3; ++id)
        ports(id).clock += std::uint64_t{node(id).options().tick_milliseconds} * 1'000'000;
    }
  }
  const driver::Distances& seen_by(std::uint64_t id) { return node(id).distances(); }
  bool is_third_good() { return node(1).handover().is_good_successor(kThird); }
};

TEST_CASE("A follower is near until it has missed a whole election timeout", "[driver][C7]") {
  Trio group;
  group.hold(3, Port::state_machine);

  group.pass(kTimeout - 1, true);
  CHECK((group.seen_by(1).is_current(kThird) && group.seen_by(3).is_current(kThird)));
  group.pass(4, true);
  CHECK_FALSE((group.seen_by(1).is_near(kThird) || group.is_third_good()));
  group.pass(2 * kTimeout, true);
  CHECK((!group.seen_by(3).is_near(kThird) && group.seen_by(3).ticks_behind() > kTimeout));
  CHECK((group.seen_by(3).stands_still() && !group.seen_by(1).makes_progress(kThird)));
  CHECK((group.seen_by(1).is_current(NodeId{2}) && group.seen_by(1).makes_progress(NodeId{2})));
}

TEST_CASE("A follower that has caught up is current again", "[driver][C7]") {
  Trio group;
  group.hold(3, Port::state_machine);
  group.pass(3 * kTimeout + 3, true);

  group.resume(3, Port::state_machine);
  group.pass(4, true);
  CHECK((group.seen_by(1).is_current(kThird) && group.seen_by(3).is_current(kThird)));
  CHECK((group.is_third_good() && !group.seen_by(3).stands_still()));
}

TEST_CASE("A backlog on all replicas leaves them near, although it is a fault", "[driver][C7]") {
  Trio group;
  for (std::uint64_t id = 1; id <= 3; ++id)
    group.hold(id, Port::state_machine);

  group.pass(5 * kTimeout, true);

  CHECK((group.seen_by(3).is_near(kThird) && !group.seen_by(3).stands_still()));
  CHECK_FALSE((group.seen_by(3).is_current(kThird) || group.seen_by(1).is_current(NodeId{1})));
}

TEST_CASE("A follower in a long batch stands still only once its leader is through it",
          "[driver][C7]") {
  Trio group;
  group.hold(3, Port::state_machine);
  group.propose(1, "short");
  group.settle();
  group.hold(1, Port::state_machine);
  group.hold(2, Port::state_machine);
  group.propose(1, "long");

  group.pass(4 * kTimeout);
  CHECK((!group.seen_by(3).is_near(kThird) && !group.seen_by(3).stands_still()));

  group.resume(1, Port::state_machine);
  group.pass(4 * kTimeout);
  CHECK(group.seen_by(3).stands_still());
}

TEST_CASE("A follower that cannot reach its leader is current for one election timeout",
          "[driver][C7]") {
  Trio group;
  group.node(3).on_peer({NodeId{1}, PeerState::disconnected});

  group.pass(kTimeout);
  CHECK(group.seen_by(3).is_current(kThird));
  group.pass(1);
  CHECK_FALSE(group.seen_by(3).is_current(kThird));
}

TEST_CASE("A slow disk gets no leadership for balance until it has proved quick", "[driver][C8]") {
  Trio group;
  const int write_ticks = GENERATE(kTimeout / 2, kTimeout / 2 + 1);
  group.hold(3, Port::disk);
  group.propose(1, "a");
  group.pass(write_ticks);
  group.resume(3, Port::disk);
  group.pass(2);
  const bool is_slow = write_ticks > kTimeout / 2;
  error_code offered;
  group.node(1).offer_leadership(kThird, [&](error_code code) { offered = code; });
  group.settle();
  REQUIRE(offered == (is_slow ? Errc::transfer_aborted : error_code()));
  if (!is_slow) return;

  const bool writes = GENERATE(false, true);
  group.pass((writes ? 4 : 299) * kTimeout, writes);
  CHECK_FALSE(group.is_third_good());
  group.pass(kTimeout, writes);
  CHECK(group.is_third_good());
}

TEST_CASE("The time in which a follower was away does not count as a slow disk", "[driver][C8]") {
  Trio group;
  group.hold(3, Port::disk);
  group.node(1).on_peer({kThird, PeerState::disconnected});
  group.pass(kTimeout, true);
  CHECK_FALSE(group.is_third_good());
  group.node(1).on_peer({kThird, PeerState::connected});
  group.pass(kTimeout);

  group.resume(3, Port::disk);
  group.pass(4);

  CHECK(group.is_third_good());
}

TEST_CASE("The pause after a failed transfer doubles, but holds no operator up", "[driver][C8]") {
  Trio group;
  group.is_lost = [](const Envelope& each) {
    return std::holds_alternative<TimeoutNow>(each.message);
  };

  for (const int timeouts : {8, 16, 32, 64, 128, 256, 512, 512}) {
    group.node(1).offer_leadership(kThird, {});
    CHECK_FALSE(group.node(1).handover().is_good_successor(NodeId{2}));
    group.pass(timeouts * kTimeout - 1);
    CHECK((!group.is_third_good() && group.node(1).handover().is_good_successor(NodeId{2})));
    group.pass(1);
    REQUIRE(group.is_third_good());
  }

  group.node(1).offer_leadership(kThird, {});
  group.pass(2 * kTimeout);
  group.is_lost = [](const Envelope&) { return false; };
  group.transfer(1, kThird);
  group.settle();
  CHECK(group.node(3).leads());
}

TEST_CASE("A leader that must go prefers a successor whose state is near", "[driver][C8]") {
  Trio group;
  const std::uint64_t behind = GENERATE(2U, 3U);
  group.hold(behind, Port::state_machine);
  group.pass(kTimeout + 4, true);

  CHECK(group.node(1).handover().best_successor() == NodeId{5 - behind});
}

TEST_CASE("A snapshot is on its way while it waits for its turn, or sends bytes", "[driver][C7]") {
  driver::SnapshotSends sends(kTimeout);
  CHECK_FALSE(sends.is_on_its_way(kThird, 0, 5));
  REQUIRE(sends.begin(kThird));
  CHECK((sends.is_on_its_way(kThird, 100, 5) && sends.bytes_left(kThird) == 0));

  sends.advanced(kThird, 100, 7);

  CHECK((sends.is_on_its_way(kThird, 105, 5) && sends.bytes_left(kThird) == 7));
  CHECK_FALSE(sends.is_on_its_way(kThird, 106, 5));
}

}  // namespace raftkit::test::distances
