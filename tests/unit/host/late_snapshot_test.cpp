// A transport stores a snapshot on its own thread, and delivers the SnapshotRequest afterwards. The
// group may be restarted between the two.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>

#include "raftkit/group_transport.hpp"

#include "hub/notices.hpp"
#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::late_snapshot_test {

/// This transport drops all messages. It gives the test the host's handler, to call it directly.
class ManualTransport final : public Transport, public GroupTransport {
 public:
  ManualTransport(boost::asio::any_io_executor strand,
                  TransportHandler*& handler,
                  GroupHandler*& groups)
      : strand_(std::move(strand)), handler_(handler), groups_(groups) {}

  Result<void> start(TransportHandler& handler, LocalIdentity /*identity*/) override {
    handler_ = &handler;
    return {};
  }
  void set_peers(std::vector<PeerAddress> /*peers*/) override {}
  void send(std::span<Envelope> /*envelopes*/) override {}
  void send_snapshot(Envelope /*envelope*/,
                     std::unique_ptr<SnapshotSource> /*source*/,
                     std::function<void(Result<void>)> /*done*/) override {}
  void stop(std::function<void()> done) override { boost::asio::post(strand_, std::move(done)); }

  void set_group_handler(GroupHandler& handler) override { groups_ = &handler; }
  [[nodiscard]] bool carries_groups(NodeId /*peer*/) const override { return true; }
  void queue_notices(NodeId /*to*/, Bytes /*notices*/) override {}
  [[nodiscard]] std::size_t queued_bytes(NodeId /*peer*/) const override { return 0; }
  void report_when_drained(NodeId /*peer*/) override {}
  Result<void> send_group_request(GroupId /*group*/,
                                  NodeId /*to*/,
                                  std::uint64_t /*id*/,
                                  Bytes /*request*/) override {
    return Errc::peer_unreachable;
  }
  Result<void> send_group_reply(GroupId /*group*/,
                                NodeId /*to*/,
                                std::uint64_t /*id*/,
                                Result<Bytes> /*reply*/) override {
    return Errc::peer_unreachable;
  }

 private:
  boost::asio::any_io_executor strand_;
  TransportHandler*& handler_;
  GroupHandler*& groups_;
};

/// Host 2 runs a follower of group 1, and the test plays its leader.
struct Follower {
  Follower() {
    hosts.stop_host(2);
    hosts.host(2).reset();
    HostParts parts = hosts.parts(2);
    parts.transport = [this](const boost::asio::any_io_executor& its) {
      strand = its;
      return std::make_unique<ManualTransport>(its, handler, groups);
    };
    hosts.host(2) =
        Host::create(hosts.context().get_executor(), hosts.options(2), std::move(parts)).value();
    REQUIRE_FALSE(hosts.start(2, 1, hosts.founder(2, {1, 2})));
  }

  Envelope request(std::uint64_t index) {
    const SnapshotMeta snapshot{{Term{2}, Index{index}}, hosts.node(2, 1)->status().membership};
    return {GroupId{1}, NodeId{1}, NodeId{2}, Term{2}, SnapshotRequest{snapshot}};
  }
  void store(const Envelope& envelope, const std::string& text) const {
    const auto sink = handler->accept_snapshot(envelope).value();
    REQUIRE(sink->write(std::as_bytes(std::span(text))));
    REQUIRE(sink->commit());
  }
  void deliver(const Envelope& envelope) {
    boost::asio::post(strand, [this, envelope] {
      const hub::Notice introduction{
          hub::NoticeKind::introduce, envelope.group, envelope.from, envelope.to};
      groups->on_notices(envelope.from, StoreId{101}, hub::encode({.notices = {introduction}}));
      handler->on_message(envelope, StoreId{101});
    });
    hosts.pass_ticks(3);
  }

  TransportHandler* handler = nullptr;
  GroupHandler* groups = nullptr;
  Hosts hosts{2};
  boost::asio::any_io_executor strand;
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
