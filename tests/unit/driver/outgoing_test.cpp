// What a busy leader lets wait, and what ends the waiting.
#include <catch2/catch.hpp>

#include "support/driver_group.hpp"

namespace raftkit::test::outgoing_test {

namespace {

using Port = DriverGroup::Port;

/// Node 1 leads and has written often. Its alarm does not ring.
struct BusyGroup : DriverGroup {
  BusyGroup() : DriverGroup({}) {
    elect(1);
    for (int ticks = 0; ticks < 2; ++ticks) {
      commit(1, "earlier");
      commit(1, "earlier");
      tick(1);
    }
    hold(1, Port::leaders_alarm);
  }

  std::shared_ptr<Answer> commit(std::uint64_t id, const std::string& command) {
    auto answer = propose(id, command);
    settle();
    return answer;
  }
  void ring() {
    resume(1, Port::leaders_alarm);
    settle();
    hold(1, Port::leaders_alarm);
  }
  std::uint64_t messages() { return metrics().counters[CounterMetric::messages_sent]; }
};

}  // namespace

TEST_CASE("A commit costs a busy leader one append and one answer per follower", "[driver]") {
  BusyGroup group;
  const std::uint64_t before = group.messages();

  group.commit(1, "a");
  CHECK(group.commit(1, "b")->result == "did b");

  CHECK(group.messages() - before == 8);
  CHECK(group.applied(2).back() == "a");
}

TEST_CASE("The alarm tells followers a commit index that no append has told", "[driver]") {
  BusyGroup group;
  for (const std::string command : {"a", "b"}) {
    group.commit(1, command);
    CHECK(group.applied(2).back() != command);
    group.ring();
    CHECK(group.applied(2).back() == command);
  }
}

TEST_CASE("A leader that writes rarely tells the commit index at once", "[driver]") {
  BusyGroup group;
  group.tick(1);
  group.commit(1, "a");
  CHECK(group.applied(2).back() == "a");
}

TEST_CASE("Callers of a follower do not wait for the leader's alarm", "[driver]") {
  BusyGroup group;
  CHECK(group.commit(2, "a")->result == "did a");

  const auto read = group.read(3);
  group.settle();
  CHECK(read->count == 1);
  CHECK(group.applied(3).back() == "a");
}

TEST_CASE("Entries wait for the leader's disk, but no longer than for its alarm", "[driver]") {
  BusyGroup group;
  group.hold(1, Port::disk);
  group.commit(1, "a");
  const Index last = group.node(1).status().last;
  group.commit(1, "b");
  CHECK(group.node(2).status().last == last);

  SECTION("the earlier write ends") {
    group.node(1).persisted(group.ports(1).writes.front().id, {});
    group.settle();
  }
  SECTION("the disk hangs") {
    group.ring();
  }
  CHECK(group.node(2).status().last == last + 1);
}

TEST_CASE("What waits for a follower goes with its connection", "[driver]") {
  BusyGroup group;
  group.commit(1, "a");
  group.node(1).on_peer({NodeId{2}, PeerState::disconnected});
  group.ring();
  CHECK(group.applied(2).back() == "earlier");
  CHECK(group.applied(3).back() == "a");
}

TEST_CASE("A member hears of its removal without the leader's alarm", "[driver]") {
  BusyGroup group;
  group.change(1, MemberOperation::remove, 3);
  group.settle();
  CHECK_FALSE(group.node(3).membership()->contains(NodeId{3}));
}

TEST_CASE("A commit index alone does not wake the disk, but its failure stops the node",
          "[driver]") {
  BusyGroup group;
  const auto& later = group.ports(1).written_later;
  const PersistId before = later.back();
  group.commit(1, "a");
  CHECK(later.back().value == before.value + 2);  // a log sees IDs that rise

  group.node(1).persisted(later.back(), Errc::storage_failed);
  group.ring();
  CHECK(group.node(1).life().revealed_failure());
  CHECK(group.applied(2).back() == "earlier");
}

}  // namespace raftkit::test::outgoing_test
