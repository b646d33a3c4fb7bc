// Hosts that own their replicas, and moves between them.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <set>
#include <stdexcept>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "support/account.hpp"
#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::owned {

namespace {

constexpr GroupId kGroup{7};

/// Six hosts, of which the first three have founded the group and written "a".
class Owners : public Hosts {
 public:
  explicit Owners(bool has_witness = false)
      : Hosts(0,
              [](HostOptions& host) { host.election_timeout = std::chrono::milliseconds(150); }) {
    factory = [this](GroupId, bool) -> Result<std::unique_ptr<StateMachine>> {
      if (is_broken) throw std::runtime_error("no database");
      return std::make_unique<TextMachine>();
    };
    tune_group = [](NodeOptions& node) { node.request_timeout = std::chrono::seconds(1); };
    ReplicaOptions founding{{member(1), member(2), member(3)}};
    founding.founders[2].is_witness = has_witness;
    for (std::uint64_t id = 1; id <= 6; ++id) {
      create(id);
      REQUIRE(start_owned(id, founding) ==
              (id <= 3 ? error_code() : make_error_code(Errc::not_found)));
    }
    await([&] { return takes_part(1) && takes_part(2) && takes_part(3); });
    const Reply<ProposeResult> written;
    at(1)->async_propose(Bytes::copy_of("a"), written);
    REQUIRE_FALSE(await(written));
  }

  std::shared_ptr<Node> at(std::uint64_t id) { return host(id)->find(kGroup); }
  bool takes_part(std::uint64_t id) { return at(id) != nullptr && at(id)->status().published; }
  TextMachine& machine_at(std::uint64_t id) {
    return dynamic_cast<TextMachine&>(at(id)->state_machine());
  }
  bool gets_data(std::uint64_t id) {
    return until([&] { return takes_part(id) && machine_at(id).text() == "a"; });
  }
  bool is_erased(std::uint64_t id) {
    return until([&] { return !host(id)->is_stored(kGroup); });
  }

  error_code start_owned(std::uint64_t id, ReplicaOptions options = {}) {
    const Reply<> started;
    host(id)->async_start_replica(kGroup, std::move(options), started);
    return await(started);
  }
  error_code try_move(std::uint64_t by, std::uint64_t from, const Member& to) {
    const Reply<> moved;
    at(by)->async_move_replica(NodeId{from}, to, moved);
    return await(moved);
  }
  bool moves(std::uint64_t by, std::uint64_t from, const Member& to) {
    for (int attempt = 0; attempt < 20; ++attempt) {
      if (!try_move(by, from, to)) return true;
    }
    return false;
  }
  std::size_t voters(std::uint64_t by) { return at(by)->status().membership->voters.size(); }

  std::atomic<bool> is_broken = false;
};

}  // namespace

TEST_CASE("A host restarts its replicas with their roles", "[host][owned]") {
  Owners hosts(true);

  hosts.restart_host(2);
  hosts.restart_host(3);

  CHECK(hosts.gets_data(2));
  REQUIRE(hosts.until([&] { return hosts.takes_part(3); }));
  CHECK(&hosts.at(3)->state_machine() == &witness_state_machine());
  CHECK(hosts.host(3)->replicas().at(0).id == NodeId{3});
  CHECK(hosts.start(3, 8, hosts.founder(3, {3})) == Errc::invalid_argument);
}

TEST_CASE("A move ends with the error of a target that cannot start, and keeps the source",
          "[host][owned]") {
  Owners hosts;
  hosts.is_broken = true;

  CHECK(hosts.until(
      [&] { return hosts.try_move(1, 3, Hosts::member(4)) == Errc::state_machine_failed; }));

  CHECK((hosts.voters(1) == 3 && hosts.takes_part(3)));
  const auto followers = hosts.at(hosts.at(1)->status().leader.value().value)->status().followers;
  CHECK(std::ranges::count(followers,
                           make_error_code(Errc::state_machine_failed),
                           &FollowerProgress::problem) == 1);
  hosts.is_broken = false;
  CHECK((hosts.moves(1, 3, Hosts::member(5)) && hosts.gets_data(5) && hosts.is_erased(3)));
  CHECK(hosts.at(1)->status().membership->learners.empty());
}

TEST_CASE("A replica that cannot start is listed, and can be started or replaced",
          "[host][owned]") {
  Owners hosts;
  hosts.is_broken = true;
  hosts.restart_host(3);
  REQUIRE(hosts.until([&] { return hosts.host(3)->replicas().at(0).failure.has_value(); }));
  CHECK_THAT(hosts.host(3)->replicas().at(0).failure->message(), Catch::Contains("no database"));
  hosts.is_broken = false;

  SECTION("started") {
    CHECK((!hosts.start_owned(3) && hosts.gets_data(3)));
  }
  SECTION("replaced") {
    CHECK((hosts.moves(1, 3, Hosts::member(4)) && hosts.is_erased(3)));
  }
  CHECK(hosts.until([&] { return hosts.host(3)->status().failed.empty(); }));
}

TEST_CASE("A replica whose start fails just after its removal is erased", "[host][owned]") {
  Owners hosts;
  std::promise<void> moved;
  hosts.factory = [after = moved.get_future().share()](GroupId, bool) {
    after.wait();
    return Errc::io_error;
  };
  hosts.restart_host(3);

  REQUIRE(hosts.moves(1, 3, Hosts::member(4)));
  hosts.pass_ticks(10);
  moved.set_value();

  CHECK(hosts.is_erased(3));
}

TEST_CASE("One call moves a leader, a follower or a witness, and back again", "[host][owned]") {
  Owners hosts(true);
  const std::uint64_t from = GENERATE(1U, 2U, 3U);
  const std::uint64_t staying = from == 1 ? 2 : 1;

  REQUIRE(hosts.moves(staying, from, Hosts::member(4)));
  CHECK(hosts.is_erased(from));
  CHECK(hosts.moves(staying, from, Hosts::member(4)));
  hosts.restart_host(4);
  CHECK(hosts.until([&] { return hosts.takes_part(4); }));

  REQUIRE(hosts.moves(staying, 4, Hosts::member(from)));
  CHECK((hosts.is_erased(4) && hosts.gets_data(1) && hosts.gets_data(2)));
  CHECK(&hosts.at(3)->state_machine() == &witness_state_machine());
  CHECK(hosts.voters(staying) == 3);
}

TEST_CASE("A move goes on after its source, its target or its caller has restarted",
          "[host][owned]") {
  Owners hosts;
  const std::uint64_t victim = GENERATE(1U, 2U, 4U);
  hosts.disk(4).snapshots.shut();
  hosts.at(2)->async_move_replica(NodeId{1}, Hosts::member(4), Reply<>());
  hosts.await([&] { return hosts.host(4)->is_stored(kGroup); });
  hosts.disk(4).snapshots.open();

  hosts.host(victim).reset();
  hosts.create(victim);

  CHECK((hosts.moves(3, 1, Hosts::member(4)) && hosts.gets_data(4) && hosts.is_erased(1)));
  CHECK(hosts.at(3)->status().membership->members.size() == 3);
}

TEST_CASE("A dead host is replaced by one at its address", "[host][owned]") {
  Owners hosts(GENERATE(false, true));
  hosts.stop_host(2);

  CHECK(hosts.moves(1, 2, {.id = NodeId{4}, .peer_urls = Hosts::member(2).peer_urls}));

  CHECK((hosts.gets_data(4) && hosts.voters(1) == 3));
}

TEST_CASE("A replica is erased although all members that it knows have left", "[host][owned]") {
  Owners hosts;
  hosts.stop_host(3);
  REQUIRE((hosts.moves(1, 3, Hosts::member(4)) && hosts.moves(4, 1, Hosts::member(5)) &&
           hosts.moves(4, 2, Hosts::member(6))));
  REQUIRE((hosts.is_erased(1) && hosts.is_erased(2) && hosts.moves(4, 5, Hosts::member(1))));

  hosts.restart_host(3);

  CHECK(hosts.is_erased(3));
}

TEST_CASE("A replica keeps its data while it is a member, or belongs to another history",
          "[host][owned]") {
  Owners hosts;
  const Reply<> stopped;
  hosts.at(3)->async_stop(stopped);
  hosts.await(stopped);
  SECTION("it is only stopped") {}
  SECTION("the group was forced") {
    REQUIRE_FALSE(hosts.start_owned(1, {.force_new_group = true}));
  }
  // Another group keeps the hosts connected.
  for (const std::uint64_t id : {1U, 3U})
    hosts.host(id)->async_start_replica(
        GroupId{8}, {{Hosts::member(1), Hosts::member(3)}}, Reply<>());

  hosts.pass_ticks(450);

  CHECK((hosts.host(3)->is_stored(kGroup) && hosts.at(3) == nullptr && hosts.gets_data(1)));
}

TEST_CASE("Members that have returned to an older state get no replica erased", "[host][owned]") {
  Owners hosts;
  // The second history has never heard of newcomer 4, or it removes founder 3.
  const std::uint64_t intact = GENERATE(4U, 3U);
  if (intact == 4) REQUIRE((hosts.moves(1, 3, Hosts::member(4)) && hosts.is_erased(3)));
  REQUIRE(hosts.gets_data(intact));
  for (const std::uint64_t id : std::set<std::uint64_t>{1, 2, intact}) {
    hosts.stop_host(id);
    hosts.host(id).reset();
  }
  for (const std::uint64_t id : {1U, 2U}) {
    hosts.disk(id).log = storage::make_memory_log_storage();
    hosts.create(id);
    REQUIRE_FALSE(hosts.start_owned(id, {{Hosts::member(1), Hosts::member(2), Hosts::member(3)}}));
  }
  hosts.await([&] { return hosts.takes_part(1); });
  if (intact == 3) REQUIRE(hosts.moves(1, 3, Hosts::member(4)));
  for (int each = 0; each < 30; ++each) {
    const Reply<ProposeResult> written;
    hosts.at(1)->async_propose(Bytes::copy_of("b"), written);
    hosts.await(written);
  }
  const bool starts = GENERATE(true, false);
  hosts.factory = [starts](GroupId group, bool) -> Result<std::unique_ptr<StateMachine>> {
    if (group == kGroup && !starts) return Errc::io_error;
    return std::make_unique<TextMachine>();
  };

  hosts.create(intact);
  // Another group keeps the hosts connected.
  for (const std::uint64_t id : std::set<std::uint64_t>{1, intact})
    hosts.host(id)->async_start_replica(
        GroupId{8}, {{Hosts::member(1), Hosts::member(intact)}}, Reply<>());
  hosts.pass_ticks(200);

  CHECK(hosts.host(intact)->is_stored(kGroup));
}

TEST_CASE("A move that makes no sense is refused, and keeps the voters", "[host][owned]") {
  Owners hosts;
  hosts.stop_host(6);

  CHECK(hosts.try_move(1, 2, Hosts::member(3)) == Errc::already_exists);
  CHECK(hosts.try_move(1, 4, Hosts::member(5)) == Errc::peer_not_found);
  CHECK(hosts.try_move(1, 2, Hosts::member(2)) == Errc::invalid_argument);
  CHECK(hosts.try_move(1, 2, {NodeId{4}}) == Errc::invalid_argument);
  CHECK(hosts.try_move(1, 2, {.id = NodeId{4}, .peer_urls = Hosts::member(2).peer_urls}) ==
        Errc::already_exists);
  CHECK(hosts.try_move(1, 2, Hosts::member(6)) == Errc::not_caught_up);
  CHECK(hosts.try_move(1, 6, Hosts::member(5)) == Errc::invalid_argument);
  CHECK(hosts.voters(1) == 3);
}

TEST_CASE("A witness is not moved while the group needs its vote", "[host][owned]") {
  Owners hosts(true);
  hosts.stop_host(2);

  CHECK(hosts.try_move(1, 3, Hosts::member(4)) == Errc::peer_unreachable);
}

TEST_CASE("No error of the factory erases a replica", "[host][owned]") {
  Owners hosts;
  hosts.factory = [](GroupId, bool) { return Errc::removed; };

  hosts.restart_host(3);

  CHECK(hosts.start_owned(3) == Errc::removed);
  CHECK(hosts.host(3)->is_stored(kGroup));
}

TEST_CASE("A state machine lives while the application holds its Node", "[host][owned]") {
  Owners hosts;
  auto held = hosts.at(1);
  const Reply<> erased;

  hosts.host(1)->async_erase_group(kGroup, erased);
  hosts.await([&] { return hosts.at(1) == nullptr; });
  hosts.pass_ticks(10);

  CHECK((!erased.has_come() && dynamic_cast<TextMachine&>(held->state_machine()).text() == "a"));
  SECTION("it lets go") {
    held.reset();
    CHECK_FALSE(hosts.await(erased));
  }
  SECTION("the host stops") {
    hosts.stop_host(1);
    CHECK(hosts.await(erased) == Errc::stopped);
  }
}

TEST_CASE("A new replica that is too old for the group's snapshot fails", "[host][owned][levels]") {
  Hosts hosts(0);
  for (const std::uint32_t id : {1U, 2U}) {
    hosts.factory = [id](GroupId, bool) { return std::make_unique<test::Account>(id); };
    hosts.create(id);
  }
  hosts.host(2)->async_start_replica(kGroup, {{Hosts::member(2)}}, Reply<>());
  hosts.await([&] {
    return hosts.host(2)->find(kGroup) != nullptr &&
           hosts.host(2)->find(kGroup)->status().published;
  });

  hosts.host(2)->find(kGroup)->async_move_replica(NodeId{2}, Hosts::member(1), Reply<>());

  REQUIRE(hosts.until([&] { return !hosts.host(1)->status().failed.empty(); }));
  hosts.pass_ticks(20);
  CHECK(hosts.host(1)->status().failed.front().error == Errc::not_supported);
  CHECK(hosts.host(2)->find(kGroup)->status().membership->all().size() == 2);
  CHECK(hosts.host(2)->find(kGroup)->status().membership->voters == std::vector{NodeId{2}});
}

/// Hosts 1 and 2 have founded a group at level 2, and host 3 has not yet.
struct FoundedAtLevel : Hosts {
  FoundedAtLevel() : Hosts(0) {
    factory = [](GroupId, bool) { return std::make_unique<test::Account>(2); };
    for (const std::uint64_t id : {1U, 2U, 3U})
      create(id);
    REQUIRE((!found_on(1, {.level = 2}) && !found_on(2, {.level = 2})));
    host(1)->find(kGroup)->async_propose(Bytes::copy_of("fee"), written);
    REQUIRE_FALSE(await(written));
  }

  error_code found_on(std::uint64_t id, ReplicaOptions founding) {
    founding.founders = {member(1), member(2), member(3)};
    const Reply<> started;
    host(id)->async_start_replica(kGroup, founding, started);
    return await(started);
  }

  Reply<ProposeResult> written;
};

TEST_CASE("A new group begins at the level that its founders name", "[host][owned][levels]") {
  FoundedAtLevel hosts;
  CHECK(hosts.written.value().result.view() == "-7 at level 2");

  REQUIRE_FALSE(hosts.found_on(3, {.level = 2}));
  CHECK(hosts.until([&] { return hosts.host(3)->find(kGroup)->status().published; }));

  hosts.restart_host(2);
  CHECK_FALSE(hosts.found_on(2, {.level = 3}));  // A stored replica ignores the option.
}

TEST_CASE("A founder with another level takes no part", "[host][owned][levels]") {
  FoundedAtLevel hosts;
  REQUIRE_FALSE(hosts.found_on(3, {.level = 1}));
  hosts.pass_ticks(50);
  CHECK(hosts.host(3)->find(kGroup)->status().last == Index{1});
}

TEST_CASE("A founder refuses a level that it does not know, or holds back, and stores nothing",
          "[host][owned][levels]") {
  FoundedAtLevel hosts;
  CHECK(hosts.found_on(3, {.level = 3}) == Errc::invalid_option);
  hosts.tune_group = [](NodeOptions& node) { node.held_level = 1; };
  CHECK(hosts.found_on(3, {.level = 2}) == Errc::invalid_option);
  CHECK_FALSE(hosts.host(3)->is_stored(kGroup));
}

}  // namespace raftkit::test::owned
