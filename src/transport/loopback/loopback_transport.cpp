#include "raftkit/loopback_transport.hpp"

#include "transport/loopback/loopback_node.hpp"

namespace raftkit::transport {

namespace {

constexpr SnapshotLimits kSnapshotLimits{
    std::size_t{64} << 20, std::chrono::seconds{10}, std::chrono::seconds{120}, 0};

/// Owner: the executor.
class LoopbackTransport final : public Transport, public RequestTransport, public GroupTransport {
 public:
  LoopbackTransport(const std::shared_ptr<LoopbackHub>& hub,
                    const ContextPtr& context,
                    const LoopbackOptions& options)
      : context_(context),
        node_(std::make_shared<LoopbackNode>(hub, context)),
        peers_(context,
               [node = node_, options](PeerAddress address) {
                 return std::make_shared<LoopbackPeer>(node, std::move(address), options);
               }),
        transfers_(context, kSnapshotLimits, std::make_unique<LoopbackSnapshotConnector>(node_)) {}

  ~LoopbackTransport() override { close(); }
  LoopbackTransport(const LoopbackTransport&) = delete;
  LoopbackTransport& operator=(const LoopbackTransport&) = delete;

  Result<void> start(TransportHandler& handler, LocalIdentity identity) override {
    context_->identity = std::move(identity);
    context_->handler = &handler;
    node_->peers = &peers_;
    node_->transfers = &transfers_;
    node_->hub()->attach(context_->identity.node, node_);
    return {};
  }

  void set_peers(std::vector<PeerAddress> peers) override {
    for (PeerAddress& peer : peers)
      peer.peer_urls = {std::string(LoopbackPeer::kUrl)};
    peers_.set(std::move(peers));
  }

  void send(std::span<Envelope> envelopes) override { peers_.send(envelopes); }

  void send_snapshot(Envelope envelope,
                     std::unique_ptr<SnapshotSource> source,
                     std::function<void(Result<void>)> done) override {
    if (auto able = peers_.check_snapshot(envelope); !able) {
      return asio::post(context_->executor, [done = std::move(done), able] { done(able); });
    }
    transfers_.send(std::move(envelope), std::move(source), std::move(done));
  }

  void set_request_handler(RequestHandler& handler) override {
    context_->request_handler = &handler;
  }

  Result<void> send_request(NodeId to, std::uint64_t id, Bytes request) override {
    return ask({context_->identity.node, to, id, wire::Exchange::Request{std::move(request)}});
  }

  Result<void> send_reply(NodeId to, std::uint64_t id, Result<Bytes> reply) override {
    return node_->send({context_->identity.node, to, id, wire::Exchange::Reply{std::move(reply)}});
  }

  void set_group_handler(GroupHandler& handler) override { context_->group_handler = &handler; }

  [[nodiscard]] bool carries_groups(NodeId peer) const override {
    return peers_.carries_groups(peer);
  }

  void queue_notices(NodeId to, Bytes notices) override {
    peers_.queue_notices(to, std::move(notices));
  }

  [[nodiscard]] std::size_t queued_bytes(NodeId peer) const override {
    return peers_.queued_bytes(peer);
  }

  void report_when_drained(NodeId peer) override { peers_.report_when_drained(peer); }

  Result<void> send_group_request(GroupId group,
                                  NodeId to,
                                  std::uint64_t id,
                                  Bytes request) override {
    if (auto able = peers_.check_groups(to); !able) return able;
    return ask(
        {context_->identity.node, to, id, wire::Exchange::Request{std::move(request)}, group});
  }

  Result<void> send_group_reply(GroupId group,
                                NodeId to,
                                std::uint64_t id,
                                Result<Bytes> reply) override {
    if (auto able = peers_.check_groups(to); !able) return able;
    return node_->send(
        {context_->identity.node, to, id, wire::Exchange::Reply{std::move(reply)}, group});
  }

  void stop(std::function<void()> done) override {
    close();
    transfers_.stop(std::move(done));
  }

 private:
  Result<void> ask(wire::Exchange request) {
    const PeerLink* link = peers_.find(request.to);
    if (link == nullptr) return Errc::peer_not_found;
    if (!link->is_established()) return Error(Errc::peer_unreachable, "not connected");
    return node_->send(std::move(request));
  }

  void close() {
    context_->handler = nullptr;
    context_->request_handler = nullptr;
    context_->group_handler = nullptr;
    node_->peers = nullptr;
    node_->transfers = nullptr;
    node_->hub()->detach(context_->identity.node, node_);
    peers_.close();
  }

  ContextPtr context_;
  LoopbackNodePtr node_;
  PeerSet peers_;
  SnapshotTransfers transfers_;
};

}  // namespace

std::unique_ptr<Transport> make_loopback_transport(const std::shared_ptr<LoopbackHub>& hub,
                                                   const ContextPtr& context,
                                                   const LoopbackOptions& options) {
  return std::make_unique<LoopbackTransport>(hub, context, options);
}

}  // namespace raftkit::transport
