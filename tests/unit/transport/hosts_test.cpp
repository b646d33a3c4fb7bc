// Tests of the TCP transport of a host, beyond what the conformance suite can see.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "support/temporary_directory.hpp"
#include "transport/peer/message_source.hpp"
#include "transport/peer/peer_link.hpp"
#include "unit/transport/raw_peer.hpp"
#include "unit/transport/tcp_fixture.hpp"

namespace raftkit::transport::hosts_test {

namespace {

using testing::TestNode;

constexpr NodeId kCaller{0xa};

std::unique_ptr<TestNode> make_host(test::TcpFixture& fixture, std::uint64_t id) {
  return std::make_unique<TestNode>(
      fixture.network,
      LocalIdentity{test::kTestCluster, NodeId{id}, StoreId{id}, "host"},
      fixture.suite_options,
      testing::NodeKind::host);
}

Envelope beat(GroupId group, std::uint64_t round) {
  return {group, kCaller, NodeId{1}, Term{1}, HeartbeatRequest{Index{}, round}};
}

/// A connection to host 1 on which the test writes frames of its choice.
class HandMadeCaller {
 public:
  HandMadeCaller(const TestNode& host, VersionRange versions) : socket_(host.peer_urls()[0]) {
    Hello hello{StreamKind::messages, test::kTestCluster, kCaller, host.id(), StoreId{1}, versions};
    hello.peer_urls = {"http://caller:1"};
    const Welcome welcome = socket_.greet(hello).value();
    version_ = welcome.version;
    writer_.emplace(seed_of(hello, welcome), 1000);
  }

  template <class ControlMessage>
  void write(const ControlMessage& message) {
    REQUIRE(writer_->begin(message));
    wire::WriteBatch batch;
    writer_->write_frame(MessageClass::control, batch);
    socket_.write(batch);
  }
  void write_request(GroupId group) {
    writer_->begin(wire::Exchange{kCaller, NodeId{1}, 5, wire::Exchange::Request{}, group});
    wire::WriteBatch batch;
    writer_->write_exchange_frame(batch);
    socket_.write(batch);
  }
  /// Waits for less than the idle timeout, after which the host closes any connection.
  [[nodiscard]] bool is_closed() { return socket_.read({}, std::chrono::seconds{4}).has_value(); }
  [[nodiscard]] std::uint32_t version() const { return version_; }

 private:
  test::RawPeer socket_;
  std::optional<wire::FrameWriter> writer_;
  std::uint32_t version_ = 0;
};

/// A link to a connected host, as the source of a write.
struct LinkToHost final : MessageSource {
  LinkToHost() {
    static_cast<void>(link.poll({}));
    link.established({}, kGroupVersion);
  }
  [[nodiscard]] std::optional<Envelope> next(MessageClass message_class) override {
    return link.next(message_class);
  }
  [[nodiscard]] std::optional<wire::Notices> next_notices() override { return link.next_notices(); }
  void on_refused(Error error) override { link.refused_message(std::move(error)); }

  PeerLink link{{NodeId{1}, {"http://a:1"}}, {}, 1, {}};
};

/// Returns the kinds of the frames in a batch that holds only small messages.
std::vector<wire::FrameKind> frame_kinds(wire::WriteBatch& batch) {
  std::vector<wire::FrameKind> kinds;
  auto left = batch.buffers().front();
  while (!left.empty()) {
    const auto header =
        wire::decode_frame_header(left.first(wire::kFrameHeaderBytes), {}, 1000).value();
    kinds.push_back(header.kind);
    left = left.subspan(wire::kFrameHeaderBytes + header.body_bytes);
  }
  return kinds;
}

}  // namespace

TEST_CASE("A host agrees on the highest version that a caller speaks", "[transport][groups]") {
  test::TcpFixture fixture;
  const auto host = make_host(fixture, 1);

  CHECK(HandMadeCaller(*host, {1, 2}).version() == 2);
  CHECK(HandMadeCaller(*host, {1, 9}).version() == 3);
}

TEST_CASE("A host drops other groups from an older peer and keeps the connection",
          "[transport][groups]") {
  test::TcpFixture fixture;
  const auto host = make_host(fixture, 1);
  HandMadeCaller old(*host, kSupportedVersions);
  Envelope to_another_member = beat({}, 2);
  to_another_member.to_member = NodeId{0x22};

  old.write(beat(GroupId{7}, 1));
  old.write(to_another_member);
  old.write_request(GroupId{7});
  old.write(beat({}, 3));

  host->await_messages(1);
  CHECK(host->messages() == std::vector{beat({}, 3)});
  CHECK(host->group_events().empty());
}

TEST_CASE("Notices from an older peer or in another's name close the connection",
          "[transport][groups]") {
  const bool is_old = GENERATE(true, false);
  test::TcpFixture fixture;
  const auto host = make_host(fixture, 1);
  HandMadeCaller caller(*host, is_old ? kSupportedVersions : kHostVersions);

  caller.write(wire::Notices{is_old ? kCaller : NodeId{0xb}, host->id(), {}});

  CHECK(caller.is_closed());
  CHECK(host->group_events().empty());
}

TEST_CASE("A host learns the URLs of a calling host that is a member of group 0",
          "[transport][groups]") {
  test::TcpFixture fixture;
  const auto host = make_host(fixture, 1);
  Membership membership;
  membership.voters = {kCaller};
  membership.members.resize(1);
  membership.members[0].id = kCaller;
  host->set_membership(std::make_shared<const Membership>(membership));

  const HandMadeCaller single(*host, kSupportedVersions);
  CHECK(host->introduction_of(kCaller).value().peer_urls.empty());

  const HandMadeCaller another_host(*host, kHostVersions);
  CHECK(host->introduction_of(kCaller).value().peer_urls ==
        std::vector<std::string>{"http://caller:1"});
}

TEST_CASE("A host without group 0 tells its cluster ID and no members", "[transport][groups]") {
  test::TcpFixture fixture;
  const auto host = make_host(fixture, 1);

  const auto remote = fetch_members(host->peer_urls(), std::chrono::seconds{15});

  CHECK(remote.value() == RemoteCluster{test::kTestCluster, {}});
}

TEST_CASE("A host checks a caller's certificate against the URLs of that peer",
          "[transport][groups][tls]") {
  const test::TemporaryDirectory directory;
  const std::vector<std::string> names{"127.0.0.1"};
  TcpTransportOptions options = test::tcp_options();
  options.listen_urls = {"https://127.0.0.1:0"};
  options.tls = with_own_certificate({}, directory.path(), names, 1).value();
  options.tls.trusted_ca_file = options.tls.cert_file;
  options.tls.client_cert_auth = true;
  options.look_up = [](const std::string&) -> Result<std::vector<std::string>> {
    return Errc::not_found;
  };
  test::TcpFixture fixture(options);
  const auto host = make_host(fixture, 1);
  const auto caller = make_host(fixture, 2);

  host->run([&](Transport& transport) {
    transport.set_peers({{caller->id(), {"https://elsewhere.invalid:1"}}});
  });
  caller->set_peers({host.get()});
  CHECK_NOTHROW(caller->await("the refusal", [&] {
    return caller->was_reported(
        *host, PeerState::rejected, Errc::protocol_mismatch, PeerReport::By::peer);
  }));

  host->set_peers({caller.get()});
  CHECK_NOTHROW(caller->await_connected(*host));
}

TEST_CASE("Notices share one write with the messages around them", "[transport][groups]") {
  using wire::FrameKind;
  LinkToHost source;
  source.link.send(beat(GroupId{7}, 1));
  source.link.send(wire::Notices{kCaller, NodeId{1}, Bytes::copy_of("asleep")});
  source.link.send(beat(GroupId{8}, 2));
  wire::FrameWriter writer({}, 1000);
  wire::WriteBatch batch;

  gather(batch, writer, source);

  CHECK(frame_kinds(batch) ==
        std::vector{FrameKind::control, FrameKind::notices, FrameKind::control});
  CHECK(source.link.queued_bytes() == 0);
}

TEST_CASE("Notices count against the control queue and are lost with their connection",
          "[transport][groups]") {
  LinkToHost source;
  const wire::Notices notices{kCaller, NodeId{1}, testing::content(std::size_t{256} << 10)};

  for (int sent = 0; sent < 5; ++sent)
    source.link.send(notices);
  CHECK(source.link.take_dropped() == 2);
  CHECK(source.link.take_reports().back().error == Errc::overloaded);

  source.link.failed(PeerState::disconnected, Errc::peer_unreachable, {});
  CHECK_FALSE(source.link.next_notices());
  CHECK_FALSE(source.link.carries_groups());
}

}  // namespace raftkit::transport::hosts_test
