// A transport stores a snapshot on its own thread, and delivers the SnapshotRequest afterwards. The
// group may be restarted between the two.
#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/host/hosts.hpp"
#include "unit/host/manual_transport.hpp"

namespace raftkit::test::late_snapshot_test {

/// Host 2 runs a follower of group 1, and the test plays its leader.
struct Follower {
  Follower() {
    hosts.stop_host(2);
    hosts.host(2).reset();
    HostParts parts = hosts.parts(2);
    parts.transport = peers.factory();
    hosts.host(2) =
        Host::create(hosts.context().get_executor(), hosts.options(2), std::move(parts)).value();
    REQUIRE_FALSE(hosts.start(2, 1, hosts.founder(2, {1, 2})));
  }

  Envelope request(std::uint64_t index) {
    const SnapshotMeta snapshot{{Term{2}, Index{index}}, hosts.node(2, 1)->status().membership};
    return {GroupId{1}, NodeId{1}, NodeId{2}, Term{2}, SnapshotRequest{snapshot}};
  }
  void store(const Envelope& envelope, const std::string& text) const {
    const auto sink = peers.handler->accept_snapshot(envelope).value();
    REQUIRE(sink->write(std::as_bytes(std::span(text))));
    REQUIRE(sink->commit());
  }
  void deliver(const Envelope& envelope) {
    peers.deliver(envelope);
    hosts.pass_ticks(3);
  }

  Hosts hosts{2};
  ManualPeers peers;
};

TEST_CASE_METHOD(Follower, "A group ignores a snapshot that it stored before its start", "[host]") {
  const Envelope late = request(5);
  store(late, "a");
  hosts.stop(2, 1);
  REQUIRE_FALSE(hosts.start(2, 1, hosts.stored(2)));

  deliver(late);

  REQUIRE(hosts.node(2, 1)->status().last == Index{1});
  store(request(5), "b");
  deliver(request(5));
  CHECK(hosts.reaches(2, 1, "b"));
}

}  // namespace raftkit::test::late_snapshot_test
