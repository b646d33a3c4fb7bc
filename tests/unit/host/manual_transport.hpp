// A transport that delivers nothing, so that a test can play the other hosts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>

#include "raftkit/group_transport.hpp"
#include "raftkit/node.hpp"

#include "hub/notices.hpp"

namespace raftkit::test {

/// The test's end of a ManualTransport. Its strand must not outlive the executor.
struct ManualPeers {
  [[nodiscard]] TransportFactory factory();

  void connect(NodeId host) const {
    boost::asio::post(strand, [this, host] {
      static_cast<void>(handler->admit({.node = host, .store = {}, .is_host = true}));
      handler->on_peer({host, PeerState::connected});
    });
  }
  void tell(NodeId host, const hub::Notice& notice) const {
    boost::asio::post(strand, [this, host, notice] {
      groups->on_notices(
          host, StoreId{100 + host.value}, hub::encode({.notices = {notice}, .wants_beats = true}));
    });
  }
  /// The sender is a founder, and introduces itself first.
  void deliver(const Envelope& envelope) const {
    tell(envelope.from,
         {hub::NoticeKind::introduce,
          envelope.group,
          envelope.from,
          envelope.to_member == NodeId{0} ? envelope.to : envelope.to_member});
    boost::asio::post(strand, [this, envelope] {
      handler->on_message(envelope, StoreId{100 + envelope.from.value});
    });
  }

  boost::asio::any_io_executor strand;
  TransportHandler* handler = nullptr;
  GroupHandler* groups = nullptr;
  std::vector<hub::Notice> sent;
  std::map<NodeId, int> beats;  ///< Each host gets at least one in a tick.
};

class ManualTransport final : public Transport, public GroupTransport {
 public:
  explicit ManualTransport(ManualPeers& peers) : peers_(peers) {}

  Result<void> start(TransportHandler& handler, LocalIdentity /*identity*/) override {
    peers_.handler = &handler;
    return {};
  }
  void set_peers(std::vector<PeerAddress> /*peers*/) override {}
  void send(std::span<Envelope> /*envelopes*/) override {}
  void send_snapshot(Envelope /*envelope*/,
                     std::unique_ptr<SnapshotSource> /*source*/,
                     std::function<void(Result<void>)> /*done*/) override {}
  void stop(std::function<void()> done) override {
    boost::asio::post(peers_.strand, std::move(done));
  }

  void set_group_handler(GroupHandler& handler) override { peers_.groups = &handler; }
  [[nodiscard]] bool carries_groups(NodeId /*peer*/) const override { return true; }
  void queue_notices(NodeId to, Bytes notices) override {
    ++peers_.beats[to];
    const auto decoded = hub::decode_notices(notices);
    peers_.sent.insert(peers_.sent.end(), decoded->notices.begin(), decoded->notices.end());
  }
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
  ManualPeers& peers_;
};

inline TransportFactory ManualPeers::factory() {
  return [this](const boost::asio::any_io_executor& its) {
    strand = its;
    return std::make_unique<ManualTransport>(*this);
  };
}

}  // namespace raftkit::test
