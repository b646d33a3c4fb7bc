// What a hub knows about its log: the catalog of replicas, and how the log is freed.
#include <catch2/catch.hpp>

#include "hub/catalog.hpp"
#include "hub/leaders.hpp"
#include "hub/log_jobs.hpp"
#include "hub/log_keeper.hpp"
#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/hub/fake_ports.hpp"

namespace raftkit::test::log_test {

using Groups = std::vector<GroupId>;
constexpr std::uint64_t kMiB = 1 << 20;
constexpr GroupId kOne{1};
constexpr GroupId kTwo{2};

// --- the catalog

TEST_CASE("A single Node's log is stored under the host's ID", "[hub][catalog]") {
  const hub::Catalog catalog(NodeId{5}, 9, {{{GroupId{0}, NodeId{0}}, {kOne, NodeId{8}}}, {}});

  CHECK(catalog.member_of(GroupId{0}) == NodeId{5});
  CHECK(catalog.member_of(kOne) == NodeId{8});
  CHECK_FALSE(catalog.member_of(kTwo));
}

TEST_CASE("A group is reserved once at a time", "[hub][catalog]") {
  hub::Catalog catalog(NodeId{5}, 9, {});

  CHECK(catalog.reserve(kOne));
  CHECK(catalog.reserve(kOne).error() == Errc::already_exists);
  catalog.unreserve(kOne);
  CHECK(catalog.reserve(kOne));
}

TEST_CASE("Groups that are being created count against max_groups", "[hub][catalog]") {
  hub::Catalog catalog(NodeId{5}, 1, {});
  REQUIRE(catalog.creating({kOne, NodeId{5}}));

  CHECK(catalog.creating({kTwo, NodeId{5}}).error() == Errc::overloaded);
  catalog.not_created();
  CHECK(catalog.creating({kTwo, NodeId{5}}));
  catalog.created({kTwo, NodeId{5}});
  CHECK(catalog.creating({kOne, NodeId{5}}).error() == Errc::overloaded);
  catalog.erased({kTwo, NodeId{5}});
  CHECK(catalog.creating({kOne, NodeId{5}}));
}

TEST_CASE("A catalog knows of which groups it has erased a replica", "[hub][catalog]") {
  const hub::Catalog catalog(NodeId{5}, 1, {{}, {{kTwo, NodeId{5}}}});

  CHECK(catalog.has_erased(kTwo));
  CHECK_FALSE(catalog.has_erased(kOne));
}

std::uint64_t founder_on_host_1(std::uint64_t generation, std::string_view digest) {
  return hub::member_on(*hub::derive_founders(voters(3), generation, digest), NodeId{1})->id.value;
}

TEST_CASE("The member IDs of founders never change between versions", "[hub][catalog]") {
  CHECK(founder_on_host_1(0, "") == 1);
  CHECK(founder_on_host_1(1, "") == 0xe9fd6049d65af21fU);
  CHECK(founder_on_host_1(0, "1/2/\xff") == 0x3a4d0e9318ed67bbU);
}

TEST_CASE("Derived founders are sorted voters on their old hosts", "[hub][catalog]") {
  const MembershipPtr founders = hub::derive_founders(voters(5), 3, "data");
  std::vector<NodeId> ids;
  std::set<NodeId> hosts;
  for (const Member& member : founders->members) {
    ids.push_back(member.id);
    hosts.insert(member.host_id());
  }

  CHECK(founders->voters == ids);
  CHECK(std::is_sorted(ids.begin(), ids.end()));
  CHECK(std::vector(hosts.begin(), hosts.end()) == voters(5)->voters);
}

TEST_CASE("The default rank never changes between versions", "[hub][leaders]") {
  CHECK(hub::default_rank(GroupId{0}, NodeId{1}) == 0x8b4fda8c892b50eU);
  CHECK(hub::default_rank(GroupId{9'999}, NodeId{3}) == 0xef6ece222f82c521U);
}

TEST_CASE("The default rank spreads 1,000 leaders within 15 percent of even", "[hub][leaders]") {
  const hub::HubOptions options;
  const hub::Leaders leaders(options);
  std::map<NodeId, int> led;
  for (std::uint64_t group = 0; group < 1'000; ++group) {
    ++led[std::max({NodeId{1}, NodeId{2}, NodeId{3}}, [&](NodeId left, NodeId right) {
      return leaders.outranks(GroupId{group}, right, left);
    })];
  }

  CHECK(std::abs(led[NodeId{GENERATE(1U, 2U, 3U)}] - 333) <= 50);
}

// --- freeing the log

struct Keeping {
  Keeping() { keeper.set_state(101 * kMiB, false); }
  hub::LogKeeper::Plan plan(const std::vector<LogHolder>& oldest) {
    return keeper.plan(oldest, 10'000, can_move, [this](GroupId) { return are_running; });
  }
  void tick(int count) {
    for (; count > 0; --count)
      keeper.tick();
  }
  /// Returns how many groups of this size are moved before one has to take a snapshot.
  std::uint64_t moves_of(std::uint64_t bytes) {
    std::uint64_t count = 0;
    while (count < 100'000 && !plan({{kOne, bytes}}).move.empty())
      ++count;
    return count;
  }

  hub::HubOptions options{.self = NodeId{1}, .is_hosted = true, .max_log_bytes = 100 * kMiB};
  hub::LogKeeper keeper{options};
  bool can_move = true;
  bool are_running = true;
};

TEST_CASE_METHOD(Keeping, "Only a log above its limit is surveyed, once at a time", "[hub][log]") {
  keeper.set_state(100 * kMiB, false);
  CHECK_FALSE(keeper.take_survey());

  keeper.set_state(100 * kMiB + 1, false);
  CHECK(keeper.take_survey());
  CHECK_FALSE(keeper.take_survey());
}

TEST_CASE_METHOD(Keeping, "One write moves at most 1 MiB, and no larger group", "[hub][log]") {
  keeper.earn(1'000 * kMiB);

  const auto first = plan({{kOne, kMiB}, {kTwo, 1}, {GroupId{3}, kMiB + 1}});

  CHECK(first.move == Groups{kOne});
  CHECK(first.shrink == Groups{GroupId{3}});
  CHECK(keeper.take_survey());
  CHECK(plan({{kTwo, 1}, {GroupId{3}, kMiB + 1}}).move == Groups{kTwo});
}

TEST_CASE_METHOD(Keeping, "Moves stay below a tenth of what the groups write", "[hub][log]") {
  moves_of(1'000);

  keeper.earn(1'000'000);

  const std::uint64_t moves = moves_of(1'000);
  CHECK(moves > 50);
  CHECK(moves <= 100);
}

TEST_CASE_METHOD(Keeping, "Large groups leave budget for the moves of idle ones", "[hub][log]") {
  keeper.earn(1'000 * kMiB);

  CHECK(moves_of(kMiB) == 5);
  CHECK(moves_of(1'024) == 5UL * 1'024);
}

TEST_CASE_METHOD(Keeping, "On a full disk or after a failed move nothing moves", "[hub][log]") {
  can_move = GENERATE(true, false);
  if (can_move) keeper.set_state(kMiB, true);

  const auto planned = plan({{kOne, 1}});

  CHECK(planned.move.empty());
  CHECK(planned.shrink == Groups{kOne});
}

TEST_CASE_METHOD(Keeping, "A group whose snapshot does not come is a holder", "[hub][log]") {
  const std::vector<LogHolder> oldest{{kOne, 2 * kMiB}};
  plan(oldest);

  tick(29);
  CHECK(plan(oldest).shrink.empty());
  CHECK(keeper.holders().empty());
  tick(1);
  CHECK(plan(oldest).has_new_holders);
  CHECK_FALSE(plan(oldest).has_new_holders);
  CHECK(keeper.holders() == Groups{kOne});
  tick(70);
  CHECK(plan(oldest).shrink == Groups{kOne});
}

TEST_CASE_METHOD(Keeping, "A group that is not started is moved if it is small", "[hub][log]") {
  are_running = false;

  const auto planned = plan({{kOne, kMiB}, {kTwo, 2 * kMiB}});

  CHECK(planned.move == Groups{kOne});
  CHECK(planned.shrink.empty());
  CHECK(keeper.holders() == Groups{kTwo});
}

TEST_CASE_METHOD(Keeping, "At most 64 groups are asked for a snapshot at a time", "[hub][log]") {
  std::vector<LogHolder> oldest;
  for (std::uint64_t group = 0; group < 100; ++group)
    oldest.push_back({GroupId{group}, 2 * kMiB});

  CHECK(plan(oldest).shrink.size() == 64);
  oldest.erase(oldest.begin());
  CHECK(plan(oldest).shrink == Groups{GroupId{64}});
}

// --- the disk's jobs

struct Jobs {
  hub::HubOptions options{.self = NodeId{1}, .is_hosted = true};
  FakeHostPorts ports;
  hub::LogJobs jobs{options, ports};
};

TEST_CASE_METHOD(Jobs, "Jobs that come during a LogMaintenance share the next one", "[hub][log]") {
  for (std::uint64_t group = 0; group < 5; ++group) {
    jobs.begin({NodeId{1}, {}}, [](const Result<void>&) {});
    jobs.submit();
  }
  CHECK(ports.maintenances.size() == 1);

  static_cast<void>(jobs.on_maintained({}));
  jobs.submit();

  CHECK(ports.maintenances.at(1).begin.size() == 4);
}

TEST_CASE_METHOD(Jobs, "Held writes are tried again once in an election timeout", "[hub][log]") {
  const auto attempts_after = [this](unsigned timeouts) {
    for (unsigned tick = 0; tick < timeouts * options.election_timeout_ticks; ++tick)
      jobs.tick();
    return ports.retries;
  };
  const Error full(Errc::out_of_space, "no space");

  jobs.set_full(full);
  CHECK(attempts_after(0) == 0);
  CHECK(attempts_after(1) == 1);
  CHECK(attempts_after(3) == 1);  // the disk has not said how that ended

  jobs.set_full(full);
  CHECK(attempts_after(1) == 2);

  jobs.set_full(std::nullopt);
  CHECK(attempts_after(3) == 2);
}

TEST_CASE_METHOD(Jobs, "A held compaction is retried unless its group has stopped", "[hub][log]") {
  jobs.compact({kOne, {}, Index{5}});
  jobs.compact({kTwo, {}, Index{5}});
  jobs.submit();
  hub::MaintenanceReport full;
  full.compacted = Errc::out_of_space;
  CHECK(jobs.on_maintained(full).empty());

  jobs.release(kOne, [](const Result<void>&) {});
  jobs.submit();
  static_cast<void>(jobs.on_maintained({}));
  for (int tick = 0; tick < 10; ++tick)
    jobs.tick();
  jobs.submit();

  REQUIRE(ports.maintenances.at(2).compact.size() == 1);
  CHECK(ports.maintenances.at(2).compact.front().group == kTwo);
}

TEST_CASE_METHOD(Jobs,
                 "Only the compactions that lacked room are held, and come before held writes",
                 "[hub][log]") {
  hub::MaintenanceReport full;
  full.compacted = Errc::out_of_space;
  full.compacted_before_error = 1;
  jobs.compact({kOne, {}, Index{5}});
  jobs.compact({kOne, {}, Index{9}});
  jobs.submit();
  CHECK(jobs.on_maintained(full).size() == 1);

  jobs.set_full(Error(Errc::out_of_space));
  for (int tick = 0; tick < 10; ++tick)
    jobs.tick();
  jobs.submit();
  CHECK(ports.retries == 0);
  CHECK(ports.maintenances.at(1).compact.at(0).keep_from == Index{9});
  full.compacted_before_error = 0;

  CHECK(jobs.on_maintained(full).empty());
  CHECK(ports.retries == 1);
  CHECK(ports.count(hub::HostEvent::Kind::compaction_held) == 1);
}

TEST_CASE_METHOD(Jobs, "After a large batch of new groups the next waits a tick", "[hub][log]") {
  for (int batch = 0; batch < 2; ++batch) {
    for (int count = 0; count < 16; ++count)
      jobs.begin({NodeId{1}, {}}, [](const Result<void>&) {});
    jobs.submit();
    static_cast<void>(jobs.on_maintained({}));
  }
  jobs.compact({kOne, {}, Index{5}});
  jobs.submit();
  CHECK(ports.maintenances.size() == 1);

  jobs.tick();
  jobs.submit();

  REQUIRE(ports.maintenances.size() == 2);
  CHECK(ports.maintenances.back().compact.size() == 1);
}

TEST_CASE_METHOD(Jobs, "Writes in bulk wake the disk only when they are many", "[hub][log]") {
  options.max_waking = 4;

  for (int count = 0; count < 2; ++count)
    jobs.write({}, hub::LogJobs::Urgency::in_bulk);
  jobs.submit();
  CHECK(ports.disk_wakes == 0);

  jobs.write({}, hub::LogJobs::Urgency::in_bulk);
  jobs.submit();
  CHECK(ports.disk_wakes == 1);
}

}  // namespace raftkit::test::log_test
