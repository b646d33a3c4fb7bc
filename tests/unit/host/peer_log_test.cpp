// What a host logs about its connections.
#include <memory>

#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>

#include "support/log_lines.hpp"
#include "unit/host/hosts.hpp"
#include "unit/host/manual_transport.hpp"

namespace raftkit::test::peer_log_test {

TEST_CASE("A host says once why it has never reached a peer, and has lost no connection",
          "[host]") {
  constexpr NodeId peer_id{2};
  const PeerState attempt = GENERATE(PeerState::refused, PeerState::disconnected);
  const auto lines = std::make_shared<Lines>(LogLevel::warn);
  ManualPeers transport;
  Hosts hosts(1, [](HostOptions& host) { host.election_timeout = 10 * host.heartbeat_interval; });
  hosts.stop_host(1);
  HostParts parts = hosts.parts(1);
  parts.transport = transport.factory();
  parts.log_sink = lines;
  hosts.host(1) =
      Host::create(hosts.context().get_executor(), hosts.options(1), std::move(parts)).value();
  REQUIRE_FALSE(hosts.start(1, 1, hosts.founder(1, {1, 2})));
  const auto report = [&](PeerState state) {
    boost::asio::post(transport.strand, [&, state] {
      transport.handler->on_peer(
          {peer_id, state, {Errc::peer_unreachable, "http://b:1: no route"}});
    });
    hosts.pass_ticks(60);
  };

  report(attempt);
  report(attempt);
  REQUIRE(lines->of("peer_unreachable").size() == 1);
  CHECK_THAT(lines->of("peer_unreachable").front().tail(), Catch::Contains("http://b:1: no route"));
  CHECK_FALSE(lines->has("peer_disconnected"));

  transport.connect(peer_id);
  report(PeerState::disconnected);
  CHECK(lines->of("peer_disconnected").size() == 1);
}

}  // namespace raftkit::test::peer_log_test
