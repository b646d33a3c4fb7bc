// Timeouts and cancellation of single calls, local reads, and the control of leadership.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <stop_token>
#include <utility>

#include <boost/asio.hpp>
#include <catch2/catch.hpp>

#include "raftkit/retry.hpp"

#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::calls {

namespace {

constexpr std::chrono::milliseconds kSoon{10};
constexpr auto kAborted = boost::asio::error::operation_aborted;

Reply<ProposeResult> propose(Node& node, CallLimits limits) {
  Reply<ProposeResult> reply;
  node.async_propose(Bytes::copy_of("x"), with_limits(std::move(limits), reply));
  return reply;
}

ReadPosition position_of(Hosts& hosts, std::uint64_t host) {
  const Reply<ReadPosition> reply;
  hosts.node(host, 7)->async_read_local([](const ReadPosition& position) { return position; },
                                        reply);
  REQUIRE_FALSE(hosts.await(reply));
  return reply.value();
}

}  // namespace

TEST_CASE("A proposal that is interrupted while it waits for a leader is never applied",
          "[calls]") {
  Hosts hosts(2);
  REQUIRE_FALSE(hosts.start(1, 7, hosts.founder(1, {1, 2})));
  std::stop_source stop;
  const auto cancelled = propose(*hosts.node(1, 7), {.stop = stop.get_token()});
  const Reply<Index> read;
  hosts.node(1, 7)->async_read_index(with_limits({kSoon}, read));

  CHECK(hosts.await(propose(*hosts.node(1, 7), {kSoon})) == Errc::proposal_dropped);
  CHECK(hosts.await(read) == Errc::timed_out);
  stop.request_stop();
  CHECK(hosts.await(cancelled) == kAborted);

  REQUIRE_FALSE(hosts.start(2, 7, hosts.founder(2, {1, 2})));
  REQUIRE_FALSE(hosts.commit(1, 7, "a"));
  CHECK(hosts.await(propose(*hosts.node(1, 7), {.stop = stop.get_token()})) == kAborted);
  CHECK(may_retry(hosts.await(propose(*hosts.node(1, 7), {-kSoon}))));
  REQUIRE_FALSE(hosts.commit(1, 7, "b"));
  CHECK(hosts.machine(1, 7).text() == "ab");
}

TEST_CASE("An interrupted call says that its command may commit, and runs no read afterwards",
          "[calls]") {
  Hosts hosts(2);
  hosts.found(7, {1, 2});
  const std::uint64_t host = GENERATE(1U, 2U);
  std::atomic<bool> has_read = false;
  std::stop_source stop;
  hosts.machine(host, 7).barrier.shut();
  const auto proposed = propose(*hosts.node(host, 7), {.stop = stop.get_token()});
  hosts.await([&] { return hosts.machine(host, 7).barrier.waiting() == 1; });
  const Reply<bool> read;
  hosts.node(host, 7)->async_read_local([&](const ReadPosition&) { return has_read = true; },
                                        with_limits({kSoon}, read));

  stop.request_stop();

  CHECK(hosts.await(proposed) == Errc::commit_unknown);
  CHECK(hosts.await(read) == Errc::timed_out);
  hosts.machine(host, 7).barrier.open();
  REQUIRE_FALSE(hosts.commit(host, 7, "a"));
  CHECK((hosts.machine(host, 7).text() == "xa" && !has_read));
}

TEST_CASE("Limits end neither a running read nor a stop, and leave no timer behind", "[calls]") {
  Hosts hosts(1);
  hosts.found(7, {1});
  std::stop_source stop;
  const CallLimits limits{std::chrono::hours(1), stop.get_token()};

  auto read = hosts.node(1, 7)->async_read([&] { return stop.request_stop(); },
                                           with_limits(limits, boost::asio::use_future));
  hosts.await([&] { return read.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
  const Reply<> stopped;
  hosts.host(1)->async_stop(with_limits(limits, stopped));

  CHECK((read.get() && !hosts.await(stopped)));
  hosts.context().restart();
  hosts.context().run_for(std::chrono::seconds(30));
  CHECK(hosts.context().stopped());
}

#if BOOST_VERSION >= 107700
TEST_CASE("A cancellation slot ends a call, and a total cancellation only one without effect",
          "[calls]") {
  Hosts hosts(1);
  hosts.found(7, {1});
  hosts.machine(1, 7).barrier.shut();
  boost::asio::cancellation_signal signal;
  const Reply<ProposeResult> early;
  const Reply<ProposeResult> late;

  hosts.node(1, 7)->async_propose(Bytes::copy_of("x"),
                                  bind_cancellation_slot(signal.slot(), early));
  signal.emit(boost::asio::cancellation_type::total);
  CHECK(hosts.await(early) == kAborted);

  hosts.node(1, 7)->async_propose(Bytes::copy_of("y"), bind_cancellation_slot(signal.slot(), late));
  hosts.await([&] { return hosts.machine(1, 7).barrier.waiting() == 1; });
  signal.emit(boost::asio::cancellation_type::total);
  hosts.pass_ticks(2);
  CHECK_FALSE(late.has_come());
  signal.emit(boost::asio::cancellation_type::terminal);
  CHECK(hosts.await(late) == Errc::commit_unknown);
}
#endif

TEST_CASE("A local read needs no quorum, and says how far behind it is", "[calls]") {
  Hosts hosts(3);
  hosts.found(7, {1, 2, 3});
  hosts.await([&] { return hosts.host(3)->status().awake == 0; });
  const ReadPosition before = position_of(hosts, 3);
  CHECK((before.lag == 0U && before.applied == hosts.node(3, 7)->status().applied));

  hosts.disk(3).writes.shut();
  REQUIRE_FALSE((hosts.commit(1, 7, "a") || hosts.commit(1, 7, "b")));
  hosts.await([&] { return hosts.node(3, 7)->status().leader_commit == before.applied + 2; });
  CHECK(position_of(hosts, 3).lag == 2U);

  hosts.disk(3).writes.open();
  hosts.host(1).reset();
  hosts.host(2).reset();
  hosts.await([&] { return !hosts.node(3, 7)->status().leader; });
  CHECK_FALSE(position_of(hosts, 3).lag);
}

TEST_CASE("Any voter can ask for the leadership", "[calls]") {
  Hosts hosts(4);
  hosts.found(7, {1, 2, 3});
  hosts.add(1, 7, 4);
  hosts.await(
      [&] { return hosts.node(4, 7)->status().published && hosts.host(3)->status().awake == 0; });
  const auto request = [&](std::uint64_t host) {
    const Reply<> reply;
    hosts.node(host, 7)->async_request_leadership(reply);
    return hosts.await(reply);
  };

  CHECK(request(4) == Errc::peer_not_found);
  CHECK_FALSE(request(3));
  CHECK(hosts.node(3, 7)->status().role == Role::leader);
  CHECK_FALSE(request(3));
}

TEST_CASE("A new priority decides the next election", "[calls]") {
  Hosts hosts(3);
  hosts.found(7, {1, 2, 3});
  hosts.await([&] { return hosts.host(3)->status().awake == 0; });

  hosts.node(3, 7)->set_priority(9);
  hosts.host(1).reset();

  CHECK(hosts.until([&] { return hosts.node(2, 7)->status().leader == NodeId{3}; }));
}

}  // namespace raftkit::test::calls
