// A node's connections in the simulation: production links, frames and handshakes over simulated
// streams.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "raftkit/group_transport.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/transport.hpp"

#include "testing/simulation/hosts/sim_tap.hpp"
#include "testing/simulation/sim_marks.hpp"
#include "testing/simulation/sim_network.hpp"
#include "transport/http/encounters.hpp"
#include "transport/http/handshake.hpp"
#include "transport/peer/message_source.hpp"
#include "transport/peer/peer_link.hpp"
#include "wire/codec.hpp"
#include "wire/frame_parser.hpp"

namespace raftkit::testing {

class SimTransport;

/// Who can be called. Owner: the simulation.
using SimDirectory = std::map<NodeId, SimTransport*>;

/// What the TCP transport does, on one process of the simulation. Owner: that process.
class SimTransport final : public Transport, public GroupTransport, public base::HeritageTransport {
 public:
  struct Surroundings {
    SimNetwork& network;
    SimDirectory& directory;
    base::Random& random;
    SimMarks& marks;
    transport::PeerLinkOptions link;
    bool is_listening = true;
    std::size_t window_bytes = std::size_t{1} << 20;  ///< as a socket's buffers
    std::size_t max_message_bytes = 0;
    bool calls_back = false;  ///< at the URLs that a caller gives
    base::Heritage heritage = {};
    /// Sees each call of this transport, with its URL, and may change it.
    std::function<void(const std::string&, transport::Hello&)> on_call = {};
  };

  SimTransport(const Surroundings& around, SimProcess& process, SimTap& traffic);
  ~SimTransport() override { close(); }
  SimTransport(const SimTransport&) = delete;
  SimTransport& operator=(const SimTransport&) = delete;
  SimTransport(SimTransport&&) = delete;
  SimTransport& operator=(SimTransport&&) = delete;

  Result<void> start(TransportHandler& handler, LocalIdentity identity) override;
  void set_peers(std::vector<PeerAddress> peers) override;
  void send(std::span<Envelope> envelopes) override;
  void send_snapshot(Envelope envelope,
                     std::unique_ptr<SnapshotSource> source,
                     std::function<void(Result<void>)> done) override;
  void stop(std::function<void()> done) override;
  [[nodiscard]] std::size_t max_message_bytes() const override { return max_message_bytes_; }

  void set_standing(base::StandingPort& port) override { encounters_.set_port(port); }
  [[nodiscard]] const base::Heritage& heritage() const { return encounters_.heritage(); }
  [[nodiscard]] const LocalIdentity& identity() const { return identity_; }

  /// Sends a frame, as valid as any, whose message is over the limit. False: not connected.
  bool announce_too_much(NodeId to, std::uint32_t choice);
  [[nodiscard]] bool sends_snapshot() const { return !transfers_.empty(); }
  [[nodiscard]] const PeerAddress& address_of(NodeId peer) const {
    return peers_.at(peer)->link.address();
  }
  /// What waits for its turn on the connection to this node.
  [[nodiscard]] std::size_t all_queued_bytes(NodeId to) const {
    const auto peer = peers_.find(to);
    return peer == peers_.end() ? 0 : peer->second->link.queued_bytes();
  }

  /// Returns whether this side knows the connection from `from`. After a power cut only the caller
  /// does, until it is reset or times out.
  [[nodiscard]] bool is_called_by(NodeId from) const { return callers_.contains(from); }

  void set_group_handler(GroupHandler& handler) override { groups_ = &handler; }
  [[nodiscard]] bool carries_groups(NodeId to) const override;
  void queue_notices(NodeId to, Bytes notices) override;
  [[nodiscard]] std::size_t queued_bytes(NodeId to) const override;
  void report_when_drained(NodeId to) override;
  Result<void> send_group_request(GroupId group,
                                  NodeId to,
                                  std::uint64_t id,
                                  Bytes request) override {
    return send_exchange(
        {identity_.node, to, id, wire::Exchange::Request{std::move(request)}, group});
  }
  Result<void> send_group_reply(GroupId group,
                                NodeId to,
                                std::uint64_t id,
                                Result<Bytes> reply) override {
    return send_exchange({identity_.node, to, id, wire::Exchange::Reply{std::move(reply)}, group});
  }

  /// How the others learn that this end is gone, when this is destroyed.
  void set_farewell(SimNetwork::Farewell farewell) { farewell_ = farewell; }

 private:
  static constexpr std::size_t kMaxMessageBytes = std::size_t{8} << 20;
  static constexpr std::size_t kChunkBytes = std::size_t{64} << 10;
  static constexpr SimTime kIdleTimeout = seconds(5);
  static constexpr SimTime kTransferTimeout = seconds(10);

  /// Somebody we send to.
  struct Peer final : transport::MessageSource {
    explicit Peer(transport::PeerLink own) : link(std::move(own)) {}
    [[nodiscard]] std::optional<Envelope> next(MessageClass message_class) override {
      return link.next(message_class);
    }
    [[nodiscard]] std::optional<wire::Notices> next_notices() override {
      return link.next_notices();
    }
    [[nodiscard]] std::optional<wire::Exchange> next_exchange() override {
      if (exchanges.empty()) return std::nullopt;
      wire::Exchange first = std::move(exchanges.front());
      exchanges.pop_front();
      return first;
    }
    void on_refused(Error error) override { link.refused_message(std::move(error)); }

    transport::PeerLink link;
    std::deque<wire::Exchange> exchanges;
    std::uint64_t attempt = 0;  // the present one; 0: none
    std::uint64_t nonce = 0;    // of the present attempt
    SimStreamPtr stream;        // null: not connected
    wire::ConnectionSeed seed;
    std::optional<wire::FrameWriter> writer;
    SimTime last_progress{0};
    std::optional<SimTime> armed;
    bool reports_drained = false;
  };
  /// Somebody who sends to us.
  struct Caller {
    SimStreamPtr stream;
    StoreId store;
    wire::FrameParser parser;
    SimTime last_received{0};
    std::optional<SimTime> leaves_at = {};  // it is no peer any more
    transport::CallbackUrls callback = {};
  };
  struct Welcomed {
    transport::Welcome welcome;
    SimStreamPtr stream;
  };
  struct Transfer;
  using TransferPtr = std::shared_ptr<Transfer>;

  // calling
  [[nodiscard]] transport::Hello hello_to(NodeId to, std::uint64_t nonce) const;
  void call(NodeId to, const std::string& url);
  void call_founders();
  void answered(NodeId to, std::uint64_t attempt, Result<Welcomed> answer);
  void drive(NodeId to);
  void send(Peer& peer, Envelope envelope);
  Result<void> send_exchange(wire::Exchange exchange);
  void pump(NodeId to);
  void maybe_report_drained(Peer& peer);
  void settle(Peer& peer);
  void fail(NodeId to, PeerState why, const Error& error, PeerReport::By by = PeerReport::By::us);
  void hang_up(Peer& peer);

  // being called
  Result<Welcomed> welcome(const transport::Hello& hello);
  void arrived(NodeId from, std::vector<std::byte> bytes, SimOrigin origin);
  Result<void> receive(NodeId from, std::vector<std::byte> bytes);
  Result<void> deliver(NodeId from, const wire::ReceivedMessage& received);
  void let_go(NodeId from);
  void drop_caller(NodeId from);

  // snapshots
  void await_more(const TransferPtr& transfer);
  void begin_transfer(const TransferPtr& transfer);
  void announce_transfer(const TransferPtr& transfer);
  void send_chunk(const TransferPtr& transfer);
  void end_transfer(const TransferPtr& transfer, const Result<void>& outcome);
  void abandon_transfers();
  /// Runs `at_receiver` in the process of the other end after the time on the way, and what it
  /// returns comes back. If nothing can come back, the transfer fails after a while.
  void ask_receiver(const TransferPtr& transfer,
                    SimTime on_the_way,
                    std::function<Result<void>(SimTransport&)> at_receiver,
                    std::function<void()> then);

  void close();
  void tick();
  void keep_alive(Peer& peer);
  [[nodiscard]] transport::TimePoint now() const;
  [[nodiscard]] transport::VersionRange versions() const {
    return groups_ != nullptr ? transport::kHostVersions : transport::kSupportedVersions;
  }

  SimNetwork& network_;
  SimDirectory& directory_;
  base::Random& random_;
  SimMarks& marks_;
  transport::PeerLinkOptions link_options_;
  SimProcess& process_;
  SimTap& handler_;
  LocalIdentity identity_;
  bool is_listening_;
  bool calls_back_;
  GroupHandler* groups_ = nullptr;
  std::size_t window_bytes_;
  std::size_t max_message_bytes_;
  std::map<NodeId, std::uint32_t> oversized_;  // messages, by sender
  std::vector<NodeId> with_notices_;           // peers whose notices leave with the next send()
  SimNetwork::Farewell farewell_ = SimNetwork::Farewell::close;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;
  std::set<NodeId> wanted_;     // by the last set_peers()
  std::uint64_t attempts_ = 0;  // also of peers that were forgotten meanwhile
  std::map<NodeId, Caller> callers_;
  std::map<NodeId, TransferPtr> transfers_;  // by receiver
  wire::Decoder decoder_;
  transport::Encounters encounters_;
  std::function<void(const std::string&, transport::Hello&)> on_call_;
  SimTime next_tick_{0};
  std::uint64_t process_number_ = random_.next() | 1U;
};

}  // namespace raftkit::testing
