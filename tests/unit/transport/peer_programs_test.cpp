// Peers whose program the embedder does not admit.
#include <algorithm>
#include <atomic>

#include <catch2/catch.hpp>

#include "unit/transport/tcp_fixture.hpp"

namespace raftkit::transport::peer_programs_test {

namespace {

using testing::TestNode;

/// Node 1 runs version 7 and admits `oldest` and later; node 2 runs version 5.
struct TwoPrograms {
  explicit TwoPrograms(std::uint32_t oldest_at_first) : oldest(oldest_at_first) {
    fixture.network.options.program_version = 5;
    older = fixture.node(2);
    fixture.network.options.program_version = 7;
    fixture.network.options.admit_program = [this](const PeerProgram& peer) -> Result<void> {
      if (peer.node == NodeId{2} && peer.protocol_version == 2 && peer.version >= oldest) return {};
      return Error(Errc::protocol_mismatch, "version " + std::to_string(peer.version) + " is old");
    };
    newer = fixture.node(1);
    newer->set_peers({older.get()});
    older->set_peers({newer.get()});
  }

  void await_refusal_of_older() const {
    older->await("the refusal", [&] {
      return older->was_reported(
          *newer, PeerState::rejected, Errc::protocol_mismatch, PeerReport::By::peer);
    });
  }

  std::atomic<std::uint32_t> oldest;
  test::TcpFixture fixture;
  std::unique_ptr<TestNode> older;
  std::unique_ptr<TestNode> newer;
};

Envelope heartbeat(const TestNode& from, const TestNode& to) {
  return {GroupId{}, from.id(), to.id(), Term{1}, HeartbeatRequest{}};
}

}  // namespace

TEST_CASE("A peer whose program is too old is refused in both directions", "[transport][tcp]") {
  const TwoPrograms nodes(6);
  nodes.await_refusal_of_older();
  nodes.newer->await("the refusal", [&] {
    return nodes.newer->was_reported(*nodes.older, PeerState::rejected, Errc::protocol_mismatch);
  });
  const auto reports = nodes.older->reports();
  CHECK(std::any_of(reports.begin(), reports.end(), [](const PeerReport& report) {
    return report.error.message().find("version 5 is old") != std::string::npos;
  }));
}

TEST_CASE("No message passes once a connected peer has become too old", "[transport][tcp]") {
  TwoPrograms nodes(5);
  nodes.older->await_connected(*nodes.newer);
  nodes.newer->await_connected(*nodes.older);
  nodes.older->send({heartbeat(*nodes.older, *nodes.newer)});
  nodes.newer->await_messages(1);

  nodes.oldest = 6;
  nodes.newer->send({heartbeat(*nodes.newer, *nodes.older)});
  nodes.older->send({heartbeat(*nodes.older, *nodes.newer)});

  nodes.await_refusal_of_older();
  CHECK(nodes.newer->messages().size() == 1);
  CHECK(nodes.older->messages().empty());
}

}  // namespace raftkit::transport::peer_programs_test
