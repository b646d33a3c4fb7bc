#include "transport/http/http_call.hpp"

#include <boost/asio/write.hpp>

namespace raftkit::transport {

HttpCall::HttpCall(const asio::any_io_executor& executor,
                   Url url,
                   std::chrono::milliseconds unanswered,
                   std::shared_ptr<Tls> tls,
                   std::shared_ptr<Tunnel> tunnel)
    : url_(std::move(url)),
      unanswered_(unanswered),
      tls_(std::move(tls)),
      tunnel_(std::move(tunnel)),
      stream_(tcp::socket(executor)),
      timer_(executor) {}

void HttpCall::start(Resolver& resolver,
                     const HttpRequest& request,
                     Callbacks callbacks,
                     std::optional<std::chrono::milliseconds> timeout) {
  request_ = to_text(request);
  callbacks_ = std::move(callbacks);
  if (timeout) {
    timer_.expires_after(*timeout);
    timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
      if (!ec)
        self->fail(
            PeerState::disconnected,
            Error(Errc::timed_out, to_string(self->url_) + ": timed out waiting for a response"));
    });
  }
  if (is_reused_) return write_request();
  if (tunnel_ == nullptr) return resolve(resolver);
  tunnel_->dial(host_and_port(url_),
                dialled_.emplace(stream_.get_executor(), on_connected()).sender());
}

void HttpCall::cancel() {
  callbacks_.reset();
  query_.reset();
  dialled_.reset();
  if (race_ != nullptr) std::exchange(race_, nullptr)->cancel();
  timer_.cancel();
  stream_.close();
}

void HttpCall::resolve(Resolver& resolver) {
  boost::system::error_code ec;
  const auto address = asio::ip::make_address(url_.host, ec);
  if (!ec) return connect({address});
  query_ =
      resolver.resolve(url_.host, [weak = weak_from_this()](const Result<Addresses>& addresses) {
        const auto self = weak.lock();
        if (self == nullptr || !self->callbacks_) return;
        if (addresses) return self->connect(*addresses);
        const Error& error = addresses.error();
        self->fail(PeerState::disconnected,
                   Error(error.code(), to_string(self->url_) + ": " + error.message()));
      });
}

void HttpCall::connect(const Addresses& addresses) {
  race_ = std::make_shared<ConnectRace>(stream_.get_executor(), in_turn(addresses, url_.port));
  race_->start(on_connected());
}

SocketInbox::Handler HttpCall::on_connected() {
  // Weak, since this call holds the race.
  return [weak = weak_from_this()](const boost::system::error_code& ec, tcp::socket socket) {
    const auto self = weak.lock();
    if (self == nullptr || !self->callbacks_) return;
    self->race_.reset();
    if (ec) return self->fail(ec);
    self->stream_ = std::move(socket);
    tune(self->stream_.lowest_layer(), self->unanswered_);
    if (self->callbacks_->opened) self->callbacks_->opened();
    if (self->callbacks_) self->url_.is_encrypted ? self->encrypt() : self->write_request();
  };
}

void HttpCall::encrypt() {
  stream_ = Stream(tls_->opened(std::move(stream_.lowest_layer()), url_.host));
  stream_.async_handshake([self = shared_from_this()](const Result<void>& done) {
    if (!self->callbacks_) return;
    if (done) return self->write_request();
    self->fail(PeerState::disconnected,
               Error(done.error().code(), to_string(self->url_) + ": " + done.error().message()));
  });
}

void HttpCall::write_request() {
  has_sent_ = true;
  asio::async_write(stream_,
                    asio::buffer(request_),
                    [self = shared_from_this()](boost::system::error_code ec, std::size_t) {
                      if (!self->callbacks_) return;
                      if (ec) return self->fail(ec);
                      self->read_response();
                    });
}

void HttpCall::read_response() {
  stream_.async_read_some(
      asio::buffer(buffer_),
      [self = shared_from_this()](boost::system::error_code ec, std::size_t count) {
        if (!self->callbacks_) return;
        if (ec == asio::error::eof) return self->on_eof();
        if (ec) return self->fail(ec);
        self->on_bytes(count);
      });
}

void HttpCall::on_bytes(std::size_t count) {
  auto response = reader_.feed(std::span(buffer_).first(count));
  if (!response) return fail(PeerState::disconnected, std::move(response).error());
  constexpr std::size_t largest_read = std::size_t{256} << 10;
  if (!*response && count == buffer_.size()) buffer_.resize(std::min(8 * count, largest_read));
  if (!*response) return read_response();
  answer(**std::move(response));
}

void HttpCall::on_eof() {
  auto response = reader_.finish();
  if (!response) return fail(PeerState::disconnected, std::move(response).error());
  answer(*std::move(response));
}

void HttpCall::answer(HttpResponse response) {
  timer_.cancel();
  const auto callbacks = std::exchange(callbacks_, std::nullopt);
  const auto rest = reader_.rest();
  callbacks->answered(
      {std::move(stream_), std::move(response), std::vector(rest.begin(), rest.end())});
}

void HttpCall::fail(const boost::system::error_code& ec) {
  fail(ec == asio::error::connection_refused ? PeerState::refused : PeerState::disconnected,
       Error(Errc::peer_unreachable, to_string(url_) + ": " + describe(ec)));
}

void HttpCall::fail(PeerState state, Error error) {
  if (!callbacks_) return;
  const auto callbacks = std::exchange(callbacks_, std::nullopt);
  cancel();
  callbacks->failed(state, std::move(error));
}

}  // namespace raftkit::transport
