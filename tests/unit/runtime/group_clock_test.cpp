// The rules by which a replica sets its clock.
#include "runtime/group_clock.hpp"

#include <cstdint>
#include <memory>

#include <catch2/catch.hpp>

#include "sessions/encoding.hpp"

namespace raftkit::test::group_clock {

namespace {

EntryId at(std::uint64_t term, std::uint64_t index) {
  return {Term{term}, Index{index}};
}

Bytes stamped(std::uint64_t time) {
  return encode_plain_command(Bytes::copy_of("a"), time).value();
}

struct Keeper {
  void append(EntryId id, const Bytes& payload = {}) {
    PersistBatch batch;
    batch.append.push_back({id, EntryType::normal, payload});
    clock.on_write(batch);
  }

  std::uint64_t local = 0;
  std::shared_ptr<ClusterClock> shown = std::make_shared<ClusterClock>([this] { return local; });
  runtime::GroupClock clock{shown};
};

}  // namespace

TEST_CASE("A new stamp leaves the rest of a request as it is", "[sessions][T1]") {
  const std::uint64_t before = GENERATE(0ULL, 1ULL, 128ULL, ~0ULL);
  const std::uint64_t after = GENERATE(0ULL, 127ULL, 1ULL << 40);

  CHECK(sessions::stamp_of(stamped(before)) == before);
  CHECK(sessions::with_stamp(stamped(before), after) == stamped(after));
  CHECK_FALSE(sessions::stamp_of(stamped(128).slice(0, GENERATE(0U, 6U, 7U, 8U))));
}

TEST_CASE("A stamp sets a faster follower back, unless replicas share its clock",
          "[sessions][T1]") {
  Keeper follower;
  const bool is_shared = GENERATE(false, true);
  const auto other = is_shared ? std::make_unique<runtime::GroupClock>(follower.shown) : nullptr;
  follower.append(at(2, 5), stamped(1'000));
  follower.local += 1'100;

  follower.append(at(2, 6), stamped(2'000));

  CHECK(follower.shown->now() == (is_shared ? 2'100 : 2'000));
}

TEST_CASE("A clock belongs to one group, and to one cluster while a replica uses it",
          "[sessions]") {
  const auto clock = std::make_shared<ClusterClock>([] { return std::uint64_t{0}; });
  REQUIRE(runtime::GroupClock::claim(*clock, ClusterId{1}, GroupId{1}));
  CHECK_FALSE(runtime::GroupClock::claim(*clock, ClusterId{1}, GroupId{2}));
  CHECK(runtime::GroupClock::claim(*clock, ClusterId{2}, GroupId{1}));

  const runtime::GroupClock replica(clock);

  CHECK(runtime::GroupClock::claim(*clock, ClusterId{2}, GroupId{1}));
  CHECK_FALSE(runtime::GroupClock::claim(*clock, ClusterId{1}, GroupId{1}));
}

TEST_CASE("A replica keeps its time after a repair only if its log is the same", "[sessions][T1]") {
  Keeper replica;
  replica.shown->observe(900);
  replica.append(at(2, 5), stamped(1'000));
  replica.local += 1'100;
  const bool has_grown = GENERATE(false, true);

  replica.clock.begin(has_grown ? at(3, 8) : at(2, 5));

  CHECK(replica.shown->now() == (has_grown ? 900 : 2'100));
}

TEST_CASE("A replica takes the time of a longer log once a repair has brought that log",
          "[sessions][T2]") {
  Keeper replica;
  replica.append(at(2, 5), stamped(1'000));
  replica.clock.take({at(3, 8), 9'001});
  replica.local += 100;

  replica.clock.begin(at(3, 8));

  CHECK(replica.shown->now() == 9'100);
}

TEST_CASE("A leader's own entries do not set its clock back", "[sessions][T1]") {
  Keeper leader;
  leader.shown->observe(500);
  Bytes command = stamped(9'000);
  leader.clock.stamp(command, Term{2});
  leader.local += 7;

  leader.append(at(2, 5), command);

  CHECK(command == stamped(500));
  CHECK(leader.shown->now() == 507);
}

TEST_CASE("A replica takes the time only from a log that has its last command", "[sessions][T2]") {
  Keeper replica;
  replica.append(at(2, 5), stamped(1'000));
  replica.append(at(4, 6));

  for (const EntryId other : {at(2, 4), at(1, 9), at(3, 9), at(5, 9)})
    replica.clock.take({other, 9'001});
  CHECK(replica.shown->now() == 1'000);
  replica.clock.take({GENERATE(at(2, 5), at(2, 8), at(4, 6)), 9'001});
  replica.clock.take({at(4, 6), 5'000});
  CHECK(replica.shown->now() == 9'000);
}

TEST_CASE("A replica takes a time that came before the entries of its term", "[sessions][T2]") {
  Keeper replica;
  replica.append(at(2, 5), stamped(1'000));
  replica.clock.take({at(4, 7), 9'001});
  replica.local += 30;
  replica.append(at(3, 6));
  replica.local += 20;
  CHECK(replica.shown->now() == 1'050);

  SECTION("when its log reaches that term") {
    replica.append(at(4, 7));
    CHECK(replica.shown->now() == 9'050);
  }
  SECTION("unless its log skips that term") {
    replica.append(at(5, 7));
    CHECK(replica.shown->now() == 1'050);
  }
  SECTION("unless its log has a later command") {
    PersistBatch batch;
    batch.append = {{at(4, 7), EntryType::normal, {}},
                    {at(4, 8), EntryType::normal, stamped(2'000)}};
    replica.clock.on_write(batch);
    CHECK(replica.shown->now() == 2'000);
  }
}

TEST_CASE("A replica keeps the latest time of a longer log until it has caught up",
          "[sessions][T2]") {
  Keeper replica;
  replica.append(at(GENERATE(2U, 4U), 5), stamped(1'000));
  replica.clock.take({at(4, 8), 9'001});
  replica.clock.take({at(4, 8), 3'000});

  replica.append(at(4, 6));
  replica.append(at(4, 7), stamped(1'500));
  replica.append(at(4, 8), stamped(2'000));

  CHECK(replica.shown->now() == 9'000);
}

}  // namespace raftkit::test::group_clock
