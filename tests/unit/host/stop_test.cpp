// Stopping a host, and destroying it and its Nodes in every order that is allowed.
#include <algorithm>
#include <future>
#include <thread>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/use_future.hpp>
#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::stop_test {

using boost::asio::use_future;

TEST_CASE("A host stops all its groups, a few at a time, and then refuses all calls", "[host]") {
  Hosts hosts(3, [](HostOptions& options) { options.max_waking = 2; });
  for (std::uint64_t group = 0; group < 5; ++group)
    hosts.found(group, {1, 2, 3});

  hosts.stop_host(1);

  CHECK(hosts.disk(1).open_stores == 0);
  CHECK(hosts.commit(1, 4, "lost") == Errc::stopped);
  CHECK(hosts.start(1, 9, hosts.founder(1, {1})) == Errc::stopped);
  CHECK(hosts.erase(1, 4) == Errc::stopped);
  CHECK_NOTHROW(hosts.stop_host(1));
  CHECK_FALSE(hosts.commit(3, 4, "a"));
}

TEST_CASE("A host's stop waits for a state machine, and then leaves the executor idle", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.machine(1, 1).barrier.shut();
  const auto proposed = hosts.propose(1, 1, "a");
  hosts.await([&] { return hosts.machine(1, 1).barrier.waiting() == 1; });
  const Reply<> stopped;

  hosts.host(1)->async_stop(stopped);
  hosts.pass_ticks(3);

  CHECK_FALSE(stopped.has_come());
  hosts.machine(1, 1).barrier.open();
  hosts.context().restart();
  hosts.context().run_for(std::chrono::seconds(30));
  CHECK(hosts.context().stopped());
  CHECK(stopped.has_come());
  CHECK((proposed.has_come() && !proposed.code()));
}

TEST_CASE("A host's stop ends the starts and erasures that are under way", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.stop(1, 1);
  const Hosts::Started started;
  const Reply<> erased;
  const Reply<> stopped;
  hosts.disk(1).writes.shut();
  hosts.host(1)->async_erase_group(GroupId{1}, erased);
  hosts.host(1)->async_start_group(GroupId{2}, hosts.founder(1, {1}), hosts.new_machine(), started);
  hosts.await([&] { return hosts.disk(1).writes.waiting() == 1; });

  hosts.host(1)->async_stop(stopped);
  hosts.pass_ticks(2);
  hosts.disk(1).writes.open();
  hosts.await(stopped);

  CHECK(started.code() == Errc::stopped);
  CHECK((erased.has_come() && !erased.code()));
  CHECK(hosts.disk(1).open_stores == 0);
}

TEST_CASE("Nodes outlive their host, and answer every call with stopped", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  Node& node = *hosts.node(1, 1);
  const Reply<Index> read;
  const Reply<Index> saved;
  const Reply<Bytes> asked;
  const Reply<std::unique_ptr<SnapshotSource>> captured;
  if (GENERATE(true, false)) hosts.stop_host(1);

  hosts.host(1).reset();
  node.async_read_index(read);
  node.async_snapshot(saved);
  node.async_request(NodeId{1}, Bytes::copy_of("a"), asked);
  node.async_capture(captured);

  const std::vector codes{hosts.await(read),
                          hosts.await(saved),
                          hosts.await(asked),
                          hosts.await(captured),
                          hosts.commit(1, 1, "a")};
  CHECK(codes == std::vector<error_code>(5, Errc::stopped));
  CHECK(node.status().role == Role::follower);
  CHECK(hosts.disk(1).open_stores == 0);
  CHECK_NOTHROW(hosts.stop(1, 1));
}

TEST_CASE("A host that is destroyed at any step answers all its callers", "[host]") {
  const int steps = GENERATE(range(0, 24));
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.found(2, {1});
  hosts.found(3, {1});
  hosts.stop(1, 2);
  const Hosts::Started started;
  const Reply<> erased;
  const Reply<> stopped;
  const auto proposed = hosts.propose(1, 1, "a");
  hosts.host(1)->async_start_group(GroupId{4}, hosts.founder(1, {1}), hosts.new_machine(), started);
  hosts.host(1)->async_erase_group(GroupId{2}, erased);
  steps % 2 == 0 ? hosts.node(1, 3)->async_stop(stopped) : hosts.host(1)->async_stop(stopped);
  hosts.await([left = steps / 2]() mutable { return left-- == 0; });

  hosts.host(1).reset();

  CHECK(hosts.disk(1).open_stores == 0);
  CHECK(hosts.until([&] {
    return started.has_come() && erased.has_come() && stopped.has_come() && proposed.has_come();
  }));
}

TEST_CASE("A host and its executor are destroyed with starts pending", "[host]") {
  const int steps = GENERATE(range(0, 6));
  const auto held = std::make_shared<int>();

  {
    Hosts hosts(1);
    hosts.host(1)->async_start_group(GroupId{1},
                                     hosts.founder(1, {1}),
                                     hosts.new_machine(),
                                     [held](Result<std::unique_ptr<Node>>) {});
    hosts.await([left = steps]() mutable { return left-- == 0; });
  }

  CHECK(held.use_count() == 1);
}

TEST_CASE("A Node that is dropped without a stop ends its group, and the host goes on", "[host]") {
  Hosts hosts(3);
  hosts.found(1, {1, 2, 3});
  hosts.found(2, {1, 2, 3});
  REQUIRE_FALSE(hosts.commit(1, 1, "a"));
  const auto pending = hosts.propose(1, 1, "b");

  hosts.node(1, 1).reset();

  CHECK(hosts.await(pending));
  CHECK(hosts.machine(1, 1).text() == "a");
  CHECK_FALSE(hosts.commit(1, 2, "c"));
  hosts.await([&] { return hosts.disk(1).open_stores == 1; });
  REQUIRE_FALSE(hosts.start(1, 1, hosts.stored(1)));
  CHECK_FALSE(hosts.commit(1, 1, "d"));
}

TEST_CASE("A handler that ignores its new Node ends the group", "[host]") {
  Hosts hosts(1);
  bool has_started = false;

  hosts.host(1)->async_start_group(
      GroupId{1},
      hosts.founder(1, {1}),
      hosts.new_machine(),
      [&](const Result<std::unique_ptr<Node>>& node) { has_started = node.has_value(); });

  CHECK_FALSE(has_started);
  CHECK(hosts.until([&] { return has_started && hosts.disk(1).open_stores == 0; }));
  CHECK_FALSE(hosts.erase(1, 1));
}

/// Starts, uses, stops and erases groups from `first` on. Returns how many went through all of it.
int use_groups(Host& host, const GroupOptions& options, std::uint64_t first) {
  int done = 0;
  for (GroupId group{first}; group.value < first + 20; ++group.value) {
    TextMachine machine;
    const auto node = host.async_start_group(group, options, machine, use_future).get().value();
    node->async_propose(Bytes::copy_of("a"), use_future).get();
    node->async_snapshot(use_future).get();
    // The host's status and catalog are read while other threads change them.
    const bool is_listed = host.is_stored(group) && host.status().groups > 0;
    node->async_stop(use_future).get();
    const bool is_erased = host.async_erase_group(group, use_future).get().has_value();
    done += is_listed && is_erased && machine.text() == "a" ? 1 : 0;
  }
  return done;
}

TEST_CASE("Several threads use a host through futures while two run its executor", "[host]") {
  Hosts hosts(1);
  Host& host = *hosts.host(1);
  const GroupOptions options = hosts.founder(1, {1});
  auto guard = boost::asio::make_work_guard(hosts.context());
  std::thread first([&hosts] { hosts.context().run(); });
  std::thread second([&hosts] { hosts.context().run(); });

  auto one = std::async(std::launch::async, [&] { return use_groups(host, options, 0); });
  auto other = std::async(std::launch::async, [&] { return use_groups(host, options, 100); });

  CHECK(one.get() == 20);
  CHECK(other.get() == 20);
  host.async_stop(use_future).get();
  hosts.host(1).reset();
  guard.reset();
  first.join();
  second.join();
}

}  // namespace raftkit::test::stop_test
