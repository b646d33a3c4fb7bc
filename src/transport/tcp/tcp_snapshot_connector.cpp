#include "transport/tcp/tcp_snapshot_connector.hpp"

namespace raftkit::transport {

Result<SnapshotConnection> detach(Stream stream,
                                  std::vector<std::byte> received,
                                  wire::ConnectionSeed seed,
                                  StoreId store,
                                  std::uint32_t version) {
  boost::system::error_code ec;
  const int descriptor = stream.lowest_layer().release(ec);
  if (ec) return Error(Errc::peer_unreachable, ec.message());
  return SnapshotConnection{
      std::make_shared<BlockingSocket>(descriptor, std::move(received), stream.channel()),
      seed,
      store,
      nullptr,
      version >= kGroupVersion};
}

void TcpSnapshotConnector::connect(NodeId peer, OnConnected on_connected) {
  const auto attempt = std::make_shared<Attempt>(Attempt{nullptr, std::move(on_connected)});
  attempts_.emplace(peer, attempt);
  auto url = parse_url(url_of_(peer));
  if (!url) {
    return asio::post(context_->executor,
                      [this, peer, weak = std::weak_ptr(attempt), error = url.error()] {
                        if (!weak.expired()) finish(peer, error);
                      });
  }
  const Hello hello = hello_to(*context_, peer, StreamKind::snapshot);
  const HttpRequest request = to_request(hello, host_and_port(*url));
  attempt->call = call_to(*context_, *std::move(url), context_->options.snapshot_idle_timeout);
  // The callbacks end with cancel(): `this` is there when they run.
  attempt->call->start(
      context_->resolver,
      request,
      {{},
       [this, hello](HttpExchange exchange) { on_answer(hello, std::move(exchange)); },
       [this, peer](PeerState, Error error) { finish(peer, std::move(error)); }},
      2 * context_->options.dial_timeout);
}

void TcpSnapshotConnector::cancel(NodeId peer) {
  const auto attempt = attempts_.extract(peer);
  if (!attempt.empty() && attempt.mapped()->call != nullptr) attempt.mapped()->call->cancel();
}

void TcpSnapshotConnector::on_answer(const Hello& hello, HttpExchange exchange) {
  const auto welcome = welcomed(*context_, hello, exchange);
  if (!welcome) return finish(hello.to, welcome.error());
  finish(hello.to,
         detach(std::move(exchange.stream),
                {},
                seed_of(hello, *welcome),
                welcome->store,
                welcome->version));
}

void TcpSnapshotConnector::finish(NodeId peer, Result<SnapshotConnection> connection) {
  const auto attempt = attempts_.extract(peer);
  attempt.mapped()->on_connected(std::move(connection));
}

}  // namespace raftkit::transport
