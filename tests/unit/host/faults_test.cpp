// What a failing or blocked group costs the others, and the limits of a host.
#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::faults_test {

TEST_CASE("A state machine that throws stops only its group, which can start again", "[host]") {
  Hosts hosts(1);
  hosts.tune_group = [on_strand = GENERATE(false, true)](NodeOptions& options) {
    options.apply_on_strand = on_strand;
  };
  hosts.found(1, {1});
  hosts.found(2, {1});

  hosts.machine(1, 1).throws = true;
  hosts.commit(1, 1, "a");
  hosts.stop(1, 1);

  CHECK(hosts.node(1, 1)->status().failure.value() == Errc::state_machine_failed);
  CHECK_FALSE(hosts.commit(1, 2, "b"));
  CHECK_FALSE(hosts.host(1)->status().failure);
  REQUIRE_FALSE(hosts.start(1, 1, hosts.stored(1)));
  CHECK(hosts.reaches(1, 1, "a"));
}

TEST_CASE("A blocked state machine delays only its own commands and its own stop", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.machine(1, 1).barrier.shut();
  const auto blocked = hosts.propose(1, 1, "a");
  hosts.await([&] { return hosts.machine(1, 1).barrier.waiting() == 1; });
  const Reply<> stopped;

  hosts.node(1, 1)->async_stop(stopped);
  hosts.found(2, {1});
  CHECK_FALSE(hosts.commit(1, 2, "b"));
  hosts.snapshot(1, 2);
  hosts.stop(1, 2);

  CHECK_FALSE(stopped.has_come());
  CHECK(hosts.erase(1, 1) == Errc::already_exists);
  hosts.machine(1, 1).barrier.open();
  CHECK_FALSE(hosts.await(stopped));
  CHECK_FALSE(hosts.await(blocked));
}

TEST_CASE("Above max_held_bytes the group that holds most refuses proposals", "[host]") {
  Hosts hosts(1, [](HostOptions& options) { options.max_held_bytes = 1 << 20; });
  hosts.found(1, {1});
  hosts.found(2, {1});
  hosts.machine(1, 1).barrier.shut();
  Reply<ProposeResult> last;

  for (int count = 0; count < 100; ++count)
    last = hosts.propose(1, 1, std::string(20'000, 'x'));

  CHECK(hosts.await(last) == Errc::overloaded);
  hosts.pass_ticks(3);
  CHECK(hosts.host(1)->status().held_bytes <= 1 << 20);
  CHECK_FALSE(hosts.commit(1, 2, "a"));
  hosts.machine(1, 1).barrier.open();
  CHECK(hosts.until([&] { return hosts.host(1)->status().held_bytes == 0; }));
  CHECK_FALSE(hosts.commit(1, 1, "b"));
}

TEST_CASE("A failing log stops the host with all its groups", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.found(2, {1});

  hosts.disk(1).write_error = Errc::storage_failed;

  CHECK(hosts.commit(1, 1, "a") == Errc::commit_unknown);
  hosts.await([&] { return hosts.host(1)->status().groups == 0; });
  CHECK(hosts.host(1)->status().failure.value() == Errc::storage_failed);
  CHECK(hosts.node(1, 2)->status().failure.value() == Errc::storage_failed);
  CHECK(hosts.start(1, 3, hosts.founder(1, {1})) == Errc::stopped);
  CHECK_NOTHROW(hosts.stop_host(1));
}

TEST_CASE("A full disk makes all groups refuse proposals until there is space", "[host]") {
  Hosts hosts(1, [](HostOptions& options) { options.election_timeout /= 5; });
  hosts.found(1, {1});
  hosts.found(2, {1});

  hosts.disk(1).write_error = Errc::out_of_space;
  hosts.propose(1, 1, "a");
  hosts.await([&] { return hosts.host(1)->status().log_full; });

  CHECK(hosts.commit(1, 2, "b") == Errc::out_of_space);
  CHECK_NOTHROW(hosts.stop(1, 1));
  hosts.disk(1).write_error = Errc{};
  CHECK(hosts.until([&] { return !hosts.host(1)->status().log_full; }));
  CHECK_FALSE(hosts.commit(1, 2, "c"));
}

TEST_CASE("A group goes on without a host that is cut off, which catches up later", "[host]") {
  Hosts hosts(3, [](HostOptions& options) { options.election_timeout /= 2; });
  hosts.found(1, {1, 2, 3});
  hosts.await([&] { return hosts.host(2)->status().awake == 0; });

  hosts.network().isolate(NodeId{1});
  hosts.await([&] { return hosts.node(3, 1)->status().leader.value_or(NodeId{1}) != NodeId{1}; });

  CHECK_FALSE(hosts.commit(3, 1, "a"));
  hosts.network().rejoin(NodeId{1});
  CHECK(hosts.reaches(1, 1, "a"));
}

// --- snapshots between hosts

/// Host 2 is blocked while it receives a snapshot of group 1 from host 1. Group 9 runs on both.
struct Transferring {
  Transferring() {
    hosts.found(9, {1, 2});
    hosts.found(1, {1});
    hosts.commit(1, 1, "a");
    hosts.disk(2).snapshots.shut();
    hosts.add(1, 1, 2);
    hosts.await([&] { return hosts.disk(2).snapshots.waiting() == 1; });
  }

  Hosts hosts{3, [](HostOptions& options) { options.max_snapshots = 1; }};
};

TEST_CASE_METHOD(Transferring, "A group stops or fails while it sends a snapshot", "[host]") {
  if (GENERATE(false, true)) {
    hosts.machine(1, 1).throws = true;
    hosts.commit(1, 1, "b");
  }

  hosts.stop(1, 1);

  CHECK(hosts.disk(1).open_stores == 1);
  CHECK_FALSE(hosts.commit(2, 9, "a"));
  hosts.disk(2).snapshots.open();
  REQUIRE_FALSE(hosts.start(1, 1, hosts.stored(1)));
  CHECK_FALSE(hosts.commit(1, 1, "c"));
  CHECK(hosts.reaches(2, 1, hosts.machine(1, 1).text()));
}

TEST_CASE_METHOD(Transferring, "A group's stop waits for the snapshot that it stores", "[host]") {
  const Reply<> stopped;

  hosts.node(2, 1)->async_stop(stopped);

  CHECK_FALSE(hosts.commit(2, 9, "a"));
  hosts.pass_ticks(3);
  CHECK_FALSE(stopped.has_come());
  hosts.disk(2).snapshots.open();
  hosts.await(stopped);
  CHECK(hosts.disk(2).open_sinks == 0);
  REQUIRE_FALSE(hosts.start(2, 1, hosts.stored(2)));
  CHECK(hosts.reaches(2, 1, "a"));
}

TEST_CASE_METHOD(Transferring, "A host sends only max_snapshots at a time", "[host]") {
  hosts.found(2, {1});
  hosts.commit(1, 2, "b");

  hosts.add(1, 2, 3);
  hosts.pass_ticks(20);

  CHECK(hosts.machine(3, 2).text().empty());
  hosts.disk(2).snapshots.open();
  CHECK(hosts.reaches(3, 2, "b"));
}

TEST_CASE_METHOD(Transferring, "A host receives only max_snapshots at a time", "[host]") {
  hosts.found(2, {3});
  hosts.commit(3, 2, "b");

  hosts.add(3, 2, 2);
  hosts.pass_ticks(20);

  CHECK(hosts.disk(2).open_sinks == 1);
  hosts.disk(2).snapshots.open();
  CHECK(hosts.reaches(2, 2, "b"));
  CHECK(hosts.reaches(2, 1, "a"));
}

}  // namespace raftkit::test::faults_test
