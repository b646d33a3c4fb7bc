// The parts that share a host's connections, memory and wake-ups among its groups.
#include <catch2/catch.hpp>

#include "hub/context.hpp"
#include "support/printing.hpp"
#include "unit/hub/fake_ports.hpp"

namespace raftkit::test::limits_test {

using Numbers = std::vector<std::uint64_t>;

// --- the outbox

struct Sending {
  static constexpr std::size_t kWindow = 256 << 10;

  /// Adds appends whose commit indexes count up from 1.
  void add(std::uint64_t group, std::uint64_t count, std::size_t bytes, std::uint64_t host = 2) {
    AppendRequest append;
    append.entries.push_back({{}, EntryType::normal, Bytes::copy_of(std::string(bytes, 'x'))});
    for (std::uint64_t number = 1; number <= count; ++number) {
      append.commit = Index{number};
      outbox.add({GroupId{group}, NodeId{1}, NodeId{host}, Term{1}, append});
    }
  }
  std::size_t send() { return outbox.send(false).size(); }
  /// Returns the commit indexes of the group's appends that have left.
  [[nodiscard]] Numbers sent(std::uint64_t group) const {
    Numbers numbers;
    for (const Packet& packet : ports.packets) {
      const auto& envelope = std::get<Envelope>(packet.content);
      if (envelope.group == GroupId{group})
        numbers.push_back(std::get<AppendRequest>(envelope.message).commit.value);
    }
    return numbers;
  }

  FakeHostPorts ports;
  hub::Outbox outbox{kWindow, ports};
};

TEST_CASE_METHOD(Sending, "Groups share a connection by bytes, not by messages", "[hub][outbox]") {
  ports.queued[NodeId{2}] = kWindow;
  add(1, 100, 64 << 10);
  add(2, 1'000, 8 << 10);
  send();
  CHECK(ports.packets.empty());
  CHECK(ports.awaiting_drain == std::set{NodeId{2}});

  ports.queued.clear();
  send();

  CHECK(sent(1) == Numbers{1, 2});
  CHECK(sent(2).size() == 16);
}

TEST_CASE_METHOD(Sending, "A group that catches up does not delay a small one", "[hub][outbox]") {
  add(1, 100, 64 << 10);
  send();

  add(2, 1, 10);
  send();

  CHECK(sent(2) == Numbers{1});
  CHECK(sent(1) == Numbers{1, 2, 3, 4, 5, 6, 7, 8});
}

TEST_CASE_METHOD(Sending, "A full window holds no heartbeat and no other host", "[hub][outbox]") {
  ports.queued[NodeId{2}] = kWindow;
  add(1, 1, 10);
  add(2, 1, 10, 3);
  outbox.add({GroupId{3}, NodeId{1}, NodeId{2}, Term{1}, HeartbeatRequest{}});

  send();

  CHECK(ports.packets.size() == 2);
  CHECK(sent(1).empty());
}

TEST_CASE_METHOD(Sending, "Only the group with too long a backlog overflows", "[hub][outbox]") {
  add(1, 100, kWindow);
  add(2, 1, 10);

  const auto overflows = outbox.send(false);

  REQUIRE_FALSE(overflows.empty());
  CHECK(overflows.back().group == GroupId{1});
}

TEST_CASE_METHOD(Sending, "The backlog of an ended group or connection goes", "[hub][outbox]") {
  ports.queued[NodeId{2}] = kWindow;
  add(1, 8, kWindow);
  send();
  CHECK(outbox.is_congested(NodeId{2}));

  GENERATE(true, false) ? outbox.drop(GroupId{1}) : outbox.drop(NodeId{2});
  ports.queued.clear();
  send();

  CHECK_FALSE(outbox.is_congested(NodeId{2}));
  CHECK(ports.packets.empty());
}

// --- reads of old entries

Numbers take_fetches(hub::FetchQueue& queue, const hub::Outbox& outbox) {
  Numbers groups;
  while (const auto wish = queue.take_next(outbox))
    groups.push_back(wish->group.value);
  return groups;
}

TEST_CASE_METHOD(Sending, "Hosts take turns at reads of old entries", "[hub][fetches]") {
  hub::FetchQueue queue;
  for (const std::uint64_t group : {1U, 2U, 3U, 4U})
    queue.add(NodeId{2}, {GroupId{group}, {}});
  queue.add(NodeId{3}, {GroupId{5}, {}});
  queue.drop(GroupId{3});

  CHECK(take_fetches(queue, outbox) == Numbers{1, 5, 2, 4});
}

TEST_CASE_METHOD(Sending, "Only 16 reads run, and none for a congested host", "[hub][fetches]") {
  hub::FetchQueue queue;
  add(1, 8, kWindow);
  send();
  queue.add(NodeId{2}, {GroupId{1}, {}});
  for (int count = 0; count < 20; ++count)
    queue.add(NodeId{3}, {GroupId{2}, {}});

  CHECK(take_fetches(queue, outbox) == Numbers(16, 2));
  queue.ended(16);
  CHECK(take_fetches(queue, outbox) == Numbers(4, 2));
  outbox.drop(NodeId{2});
  CHECK(take_fetches(queue, outbox) == Numbers{1});
}

// --- slots for snapshots

struct Slots {
  enum class For : std::uint8_t { voter, learner };

  void add(std::uint64_t group, std::uint64_t host, For whom = For::voter) {
    slots.add({GroupId{group}, NodeId{host}, NodeId{host}, Term{1}, whom == For::voter});
  }
  Numbers take() {
    Numbers groups;
    while (const auto wish = slots.take_next())
      groups.push_back(wish->group.value);
    return groups;
  }
  std::size_t expired_in(int ticks) {
    std::size_t count = 0;
    for (; ticks > 0; --ticks)
      count += slots.tick().size();
    return count;
  }

  hub::HubOptions options{.self = NodeId{1}, .max_snapshots = 2};
  hub::SnapshotSlots slots{options};
};

TEST_CASE_METHOD(Slots, "There is one slot per host, and max_snapshots in all", "[hub][slots]") {
  add(1, 2);
  add(2, 2);
  add(3, 3);
  add(4, 4);

  CHECK(take() == Numbers{1, 3});
  CHECK(slots.end(NodeId{3}).value().group == GroupId{3});
  CHECK(take() == Numbers{4});
  CHECK(slots.end(NodeId{2}));
  CHECK(take() == Numbers{2});
}

TEST_CASE_METHOD(Slots, "Voters get slots before learners", "[hub][slots]") {
  add(1, 2, For::learner);
  add(2, 3, For::learner);
  add(3, 4);
  add(4, 2);

  CHECK(take() == Numbers{3, 4});
}

TEST_CASE_METHOD(Slots, "A late capture loses its slot only if others wait", "[hub][slots]") {
  add(1, 2);
  take();
  CHECK(expired_in(100) == 0);

  add(2, 2);

  CHECK(expired_in(1) == 1);
  CHECK(take() == Numbers{2});
  CHECK_FALSE(slots.begin(GroupId{1}, NodeId{2}));
  CHECK(slots.begin(GroupId{2}, NodeId{2}));
}

TEST_CASE_METHOD(Slots, "Each slot that expires doubles the time for the next", "[hub][slots]") {
  for (const std::uint64_t group : {1U, 2U, 3U})
    add(group, 2);

  take();
  CHECK(expired_in(20) == 0);
  CHECK(expired_in(1) == 1);
  take();
  CHECK(expired_in(40) == 0);
  CHECK(expired_in(1) == 1);
}

TEST_CASE_METHOD(Slots, "A transfer keeps its slot to its end, past its group's", "[hub][slots]") {
  add(1, 2);
  add(1, 2);
  add(2, 2);
  take();
  REQUIRE(slots.begin(GroupId{1}, NodeId{2}));

  slots.drop(GroupId{1});

  CHECK(expired_in(100) == 0);
  CHECK(take().empty());
  CHECK_FALSE(slots.end(NodeId{2}));
  CHECK(take() == Numbers{2});
}

// --- memory, waking and alarms

TEST_CASE("Memory drops caches first, then refuses large groups, and then all", "[hub][memory]") {
  hub::Memory memory(3'200);
  std::size_t held = 0;

  memory.update(held, 200);
  CHECK(memory.allows_caches());
  memory.update(held, 1'600);
  CHECK_FALSE(memory.allows_caches());
  CHECK_FALSE(memory.refuses(held));
  memory.update(held, 1'601);
  CHECK(memory.refuses(held));
  CHECK_FALSE(memory.refuses(100));
  memory.update(held, 3'200);
  CHECK_FALSE(memory.refuses(0));
  std::size_t other = 0;
  memory.update(other, 1'600);
  CHECK(memory.refuses(0));
}

TEST_CASE("A few waiting groups wake on each tick, however many are awake", "[hub][sleep]") {
  hub::WakeQueue rest(32);
  std::map<GroupId, hub::WakeQueue::Place> places;
  for (std::uint64_t group = 0; group < 100; ++group)
    places.emplace(GroupId{group}, rest.enqueue(GroupId{group}));
  const auto wake_due = [&] {
    while (const auto group = rest.take_turn()) {
      rest.leave(places.at(*group));
      rest.woke(*group);
    }
    return rest.awake().size();
  };

  CHECK(wake_due() == 32);
  rest.tick();
  CHECK(wake_due() == 34);
  CHECK(*rest.awake().rbegin() == GroupId{33});
}

TEST_CASE("One timer serves the alarms of all groups in the order of their times", "[hub]") {
  FakeHostPorts ports;
  hub::Alarms alarms(ports);
  hub::Alarms::Time first;
  hub::Alarms::Time second;
  alarms.set(GroupId{1}, first, 1);
  alarms.set(GroupId{2}, second, 5);
  alarms.set(GroupId{1}, first, 9);

  alarms.arm();

  CHECK(ports.alarm == 5'000'000);
  ports.clock = 4'999'999;  // the timer may end a little early
  const std::uint64_t time = alarms.expired();
  CHECK(alarms.take_due(time) == GroupId{2});
  CHECK_FALSE(alarms.take_due(time));
  alarms.arm();
  CHECK(ports.alarm >= 9'000'000);
}

}  // namespace raftkit::test::limits_test
