#include "raftkit/tcp_transport.hpp"

#include <random>

#include "transport/peer/peer_set.hpp"
#include "transport/snapshots/snapshot_transfers.hpp"
#include "transport/tcp/founder_calls.hpp"
#include "transport/tcp/heritage_transport.hpp"
#include "transport/tcp/inbound.hpp"
#include "transport/tcp/tcp_context.hpp"
#include "transport/tcp/tcp_peer.hpp"
#include "transport/tcp/tcp_snapshot_connector.hpp"
#include "transport/url.hpp"

namespace raftkit {

namespace transport {

namespace {

std::uint64_t seed_from_system() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

SnapshotLimits snapshot_limits(const TcpTransportOptions& options) {
  return {options.max_message_bytes,
          options.snapshot_idle_timeout,
          options.snapshot_commit_timeout,
          options.snapshot_bytes_per_second,
          options.snapshot_resume_timeout};
}

/// Owner: the executor.
class TcpTransport final : public Transport,
                           public RequestTransport,
                           public GroupTransport,
                           public base::HeritageTransport {
 public:
  explicit TcpTransport(const TcpContextPtr& context)
      : context_(context),
        peers_(context,
               [this](PeerAddress address) {
                 const NodeId node = address.node;
                 return std::make_shared<TcpPeer>(
                     context_, std::move(address), [this, node] { return inbound_.is_open(node); });
               }),
        transfers_(context,
                   snapshot_limits(context->options),
                   std::make_unique<TcpSnapshotConnector>(
                       context, [this](NodeId peer) { return url_of(peer); })),
        inbound_(
            context,
            transfers_,
            [this](NodeId peer, const CallbackUrls& callback, bool replaces) {
              if (PeerDriver* driver = replaces ? peers_.driver(peer) : nullptr)
                driver->peer_reconnected();
              on_called(peer, callback);
            },
            [this](const Hello& hello) {
              PeerDriver* driver = peers_.driver(hello.from);
              return driver == nullptr ? Result<void>() : driver->admit_process(hello.process);
            }) {}

  ~TcpTransport() override { close(); }
  TcpTransport(const TcpTransport&) = delete;
  TcpTransport(TcpTransport&&) = delete;
  TcpTransport& operator=(const TcpTransport&) = delete;
  TcpTransport& operator=(TcpTransport&&) = delete;

  Result<void> start(TransportHandler& handler, LocalIdentity identity) override {
    if (auto valid = context_->options.validate(); !valid) return valid;
    TlsOptions files = context_->options.tls;
    files.must_trust_itself = true;
    auto tls = Tls::open(files, context_->log);
    if (!tls) return tls.error();
    context_->tls = *std::move(tls);
    context_->identity = std::move(identity);
    context_->process = seed_from_system() | 1U;
    context_->own_urls = OwnUrls(context_->identity, context_->options.announces_move);
    context_->handler = &handler;  // first: calls may come as soon as somebody listens
    auto listening = inbound_.start();
    if (!listening) context_->handler = nullptr;
    if (listening) context_->tls->start_checks(context_->executor);
    // A placed host calls its lone founders as peers.
    if (listening && context_->group_handler == nullptr &&
        !context_->encounters.heritage().lone_founders.empty())
      founder_calls_->start();
    return listening;
  }

  void set_standing(base::StandingPort& port) override { context_->encounters.set_port(port); }

  void set_peers(std::vector<PeerAddress> peers) override {
    // The node is in the middle of a change, and shows the new membership only afterwards.
    asio::post(context_->executor, [context = context_] {
      if (context->handler != nullptr) context->own_urls.update(context->handler->membership());
    });
    context_->host_urls.clear();
    for (const PeerAddress& peer : peers) {
      add_peer(peer.node);
      if (context_->group_handler != nullptr) context_->host_urls[peer.node] = peer.peer_urls;
    }
    for (const NodeId removed : peers_.set(std::move(peers))) {
      inbound_.set_peer(removed, false);
      context_->meters.erase(removed);
    }
  }

  void set_metrics(const std::shared_ptr<MetricsSink>& metrics) override { metrics_ = metrics; }

  [[nodiscard]] std::size_t max_message_bytes() const override {
    return context_->options.max_message_bytes;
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
    return send({context_->identity.node, to, id, wire::Exchange::Reply{std::move(reply)}});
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
    return send({context_->identity.node, to, id, wire::Exchange::Reply{std::move(reply)}, group});
  }

  void stop(std::function<void()> done) override {
    close();
    transfers_.stop(std::move(done));
  }

  [[nodiscard]] Result<std::string> normalize_peer_url(const std::string& text) const override {
    auto url = parse_url(text);
    if (!url) return Error(Errc::invalid_argument, url.error().message());
    if (url->port == 0)
      return Error(Errc::invalid_argument, "URL " + text + " needs a port other than 0");
    for (char& letter : url->host) {
      if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    }
    return to_string(*url);
  }

  [[nodiscard]] std::vector<std::string> listen_urls() const { return inbound_.listen_urls(); }

 private:
  void add_peer(NodeId node) {
    inbound_.set_peer(node, true);
    const NodeId self = context_->identity.node;
    if (node == self || context_->meter(node) != nullptr) return;
    PeerMeter meter(metrics_ == nullptr ? nullptr : metrics_->open_peer(self, node));
    meter.set_inbound(inbound_.is_open(node));  // it may have called before it became a peer
    context_->meters.emplace(node, std::move(meter));
  }

  [[nodiscard]] TcpPeer* peer_at(NodeId node) const {
    return static_cast<TcpPeer*>(peers_.driver(node));
  }

  Result<void> ask(wire::Exchange request) {
    auto* peer = peer_at(request.to);
    if (peer == nullptr) return Errc::peer_not_found;
    if (auto able = peer->takes_exchanges(); !able) return able;
    if (!inbound_.hears(request.to))
      return Error(Errc::peer_unreachable,
                   "the peer has no connection to this node, so it cannot reply");
    return peer->send_exchange(std::move(request));
  }

  Result<void> send(wire::Exchange exchange) {
    auto* peer = peer_at(exchange.to);
    if (peer == nullptr) return Errc::peer_not_found;
    return peer->send_exchange(std::move(exchange));
  }

  [[nodiscard]] std::string url_of(NodeId node) const {
    const PeerLink* link = peers_.find(node);
    return link == nullptr || link->urls().empty() ? std::string() : link->url();
  }

  void on_called(NodeId peer, const CallbackUrls& callback) {
    peers_.nudge(peer, callback);
    // It would believe to be connected with a node that cannot answer.
    if (peers_.find(peer) == nullptr) inbound_.set_peer(peer, false);
  }

  void close() {
    context_->handler = nullptr;
    context_->request_handler = nullptr;
    context_->group_handler = nullptr;
    inbound_.close();
    founder_calls_->close();
    peers_.close();
    context_->resolver.close();
    if (context_->tls) context_->tls->stop_checks();
    context_->meters.clear();
  }

  TcpContextPtr context_;
  std::shared_ptr<MetricsSink> metrics_;  ///< may be null
  PeerSet peers_;
  SnapshotTransfers transfers_;
  Inbound inbound_;
  std::shared_ptr<FounderCalls> founder_calls_ = std::make_shared<FounderCalls>(context_);
};

}  // namespace

std::unique_ptr<Transport> make_heritage_transport(boost::asio::any_io_executor executor,
                                                   TcpTransportOptions options,
                                                   std::shared_ptr<LogSink> log,
                                                   base::Heritage heritage) {
  const std::uint64_t seed = options.seed ? *options.seed : seed_from_system();
  const auto context =
      std::make_shared<TcpContext>(std::move(executor), std::move(options), std::move(log), seed);
  context->encounters = Encounters(std::move(heritage));
  return std::make_unique<TcpTransport>(context);
}

}  // namespace transport

std::unique_ptr<Transport> make_tcp_transport(boost::asio::any_io_executor executor,
                                              TcpTransportOptions options,
                                              std::shared_ptr<LogSink> log) {
  return transport::make_heritage_transport(
      std::move(executor), std::move(options), std::move(log), {});
}

std::vector<std::string> tcp_listen_urls(const Transport& transport) {
  const auto* tcp = dynamic_cast<const transport::TcpTransport*>(&transport);
  return tcp == nullptr ? std::vector<std::string>() : tcp->listen_urls();
}

}  // namespace raftkit
