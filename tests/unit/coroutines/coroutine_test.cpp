// Every asynchronous call, awaited in the way that people write it.
#include <array>
#include <optional>
#include <stdexcept>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "raftkit/stream.hpp"

#include "support/temporary_directory.hpp"
#include "unit/runtime/cluster.hpp"

#ifdef BOOST_ASIO_HAS_CO_AWAIT  // Boost 1.74 knows no coroutines of clang's

namespace raftkit::coroutine_test {

namespace {

using boost::asio::awaitable;
using boost::asio::use_awaitable;
using test::Cluster;

/// Runs it to its end, and hands on what it threw.
void await(Cluster& cluster, awaitable<void> work) {
  std::promise<void> done;
  boost::asio::co_spawn(cluster.executor(), std::move(work), [&](const std::exception_ptr& thrown) {
    thrown ? done.set_exception(thrown) : done.set_value();
  });
  test::get(done.get_future());
}

awaitable<void> use(Node& node, test::Machine& machine) {
  const ProposeResult done = co_await node.async_propose(Bytes::copy_of("a"), use_awaitable);
  CHECK(done.result.view() == "did a");
  CHECK(co_await node.async_read_index(use_awaitable) >= done.index);
  const auto applied = co_await node.async_read([&] { return machine.applied(); }, use_awaitable);
  CHECK(applied == std::vector<std::string>{"a"});
  const Bytes answer =
      co_await node.async_request(node.status().id, Bytes::copy_of("ping"), use_awaitable);
  CHECK(answer.view() == "pong");
}

awaitable<void> change_members(Node& node) {
  const NodeId learner = co_await node.async_add_learner("http://a:1,http://b:1", use_awaitable);
  const Member* const member = node.status().membership->find(learner);
  REQUIRE(member != nullptr);
  CHECK(member->peer_urls == std::vector<std::string>{"http://a:1", "http://b:1"});
  co_await node.async_remove(learner, use_awaitable);
  CHECK_FALSE(node.status().membership->contains(learner));

  MembershipChange change;
  MemberStep& step = change.steps.emplace_back();
  step.operation = MemberOperation::update;
  step.member = *node.status().membership->find(node.status().id);
  const MembershipPtr changed = co_await node.async_change_membership(change, use_awaitable);
  CHECK(changed->voters.size() == 3);
}

awaitable<void> promote_stranger(Node& node) {
  co_await node.async_promote(NodeId{77}, use_awaitable);
}

awaitable<void> hand_over(Node& node) {
  co_await node.async_transfer_leadership(std::nullopt, use_awaitable);
  co_await node.async_stop(use_awaitable);
}

awaitable<void> use_session(Node& node, std::shared_ptr<ClusterClock> clock) {
  const ProposeResult plain = co_await node.async_propose(
      encode_plain_command(Bytes::copy_of("plain"), clock->now()).value(), use_awaitable);
  CHECK(decode_session_answer(plain.result).value().response.view() == "did plain");

  Session session = co_await Session::async_open(node, clock, {}, use_awaitable);
  const ProposeResult first = co_await session.async_propose(Bytes::copy_of("b"), use_awaitable);
  CHECK(first.result.view() == "did b");
  const ProposeResult again = co_await node.async_propose(
      encode_session_command(session.id(), 1, 1, Bytes::copy_of("b"), clock->now()).value(),
      use_awaitable);
  CHECK(decode_session_answer(again.result).value().index == first.index);
  co_await session.async_close(use_awaitable);
}

awaitable<void> talk(Stream& from, Stream& to) {
  constexpr std::string_view kText = "ping";
  std::array<char, kText.size()> room{};
  CHECK(co_await from.async_write_some(boost::asio::buffer(kText), use_awaitable) == kText.size());
  CHECK(co_await to.async_read_some(boost::asio::buffer(room), use_awaitable) == kText.size());
  CHECK(std::string_view(room.data(), room.size()) == kText);
}

/// Both ends of a connection within this process.
std::pair<Stream::Socket, Stream::Socket> connect(boost::asio::io_context& io) {
  boost::asio::ip::tcp::acceptor acceptor(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
  Stream::Socket caller(io);
  caller.connect(acceptor.local_endpoint());
  return {std::move(caller), acceptor.accept()};
}

}  // namespace

TEST_CASE("Every call of a connection can be awaited, encrypted or not", "[runtime][coroutine]") {
  boost::asio::io_context io;
  auto [caller, called] = connect(io);
  Stream one(std::move(caller));
  Stream other(std::move(called));
  boost::asio::co_spawn(io, talk(one, other), boost::asio::detached);
  io.run();

  const test::TemporaryDirectory directory;
  const std::vector<std::string> hosts = {"127.0.0.1"};
  TlsOptions options;
  options.trusts_any_server = true;
  options = with_own_certificate(options, directory.path(), hosts, 1).value();
  const auto tls = Tls::open(options, null_log_sink()).value();
  auto [calls, answers] = connect(io);
  Stream client(tls->opened(std::move(calls), hosts.front()));
  Stream server(tls->accepted(std::move(answers)));
  int shaken = 0;
  const auto count = [&](const Result<void>& done) { shaken += done ? 1 : 0; };
  client.async_handshake(count);
  server.async_handshake(count);
  io.restart();
  io.run();
  REQUIRE(shaken == 2);
  boost::asio::co_spawn(io, talk(client, server), boost::asio::detached);
  boost::asio::co_spawn(io, talk(server, client), boost::asio::detached);
  io.restart();
  io.run();
}

TEST_CASE("Every call of a node can be awaited", "[runtime][coroutine]") {
  Cluster cluster(3, [](NodeOptions& options) {
    options.promote_learners = false;
    options.answer = [](NodeId, const Bytes&, const auto& reply) { reply(Bytes::copy_of("pong")); };
  });
  cluster.start_all();
  const std::uint64_t leader = cluster.await_leader();
  Node& node = cluster.node(leader);
  await(cluster, use(node, cluster.machine(leader)));
  await(cluster, change_members(node));
  CHECK_THROWS_AS(await(cluster, promote_stranger(node)), boost::system::system_error);
  await(cluster, hand_over(node));
}

TEST_CASE("Every call of a session can be awaited", "[runtime][coroutine]") {
  Cluster cluster(1);
  cluster.add_sessions();
  cluster.start_all();
  (void)cluster.await_leader();
  await(cluster, use_session(cluster.node(1), cluster.clock(1)));
}

TEST_CASE("A member without an address is not added", "[runtime]") {
  Cluster cluster(1);
  cluster.start_all();
  (void)cluster.await_leader();
  std::promise<error_code> done;
  cluster.node(1).async_add_learner(",",
                                    [&](error_code failed, NodeId) { done.set_value(failed); });
  CHECK(test::get(done.get_future()) == Errc::invalid_argument);
  CHECK(cluster.node(1).status().membership->learners.empty());
}

TEST_CASE("A read that throws, and one at a node that has stopped, are answered", "[runtime]") {
  Cluster cluster(1);
  cluster.start_all();
  (void)cluster.await_leader();
  Node& node = cluster.node(1);
  const auto read = [&](auto look) {
    std::promise<error_code> done;
    node.async_read(look, [&](error_code failed, int) { done.set_value(failed); });
    return test::get(done.get_future());
  };
  CHECK_FALSE(read([] { return 1; }));
  CHECK(read([]() -> int { throw std::runtime_error("no"); }) == Errc::state_machine_failed);
  CHECK_FALSE(read([] { return 1; }));  // the next one is none the worse for it
  std::promise<void> stopped;
  node.async_stop([&](error_code) { stopped.set_value(); });
  test::get(stopped.get_future());
  CHECK(read([] { return 1; }) == Errc::stopped);
}

}  // namespace raftkit::coroutine_test

#endif
