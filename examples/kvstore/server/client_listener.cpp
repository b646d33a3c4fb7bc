#include "server/client_listener.hpp"

#include <array>
#include <limits>
#include <sstream>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>

#include "raftkit/program.hpp"

#include "platform/tcp_socket.hpp"

namespace kvstore {

namespace {

using boost::system::error_code;
using raftkit::Result;

// How every HTTP/2 connection begins; no HTTP/1.1 method does.
constexpr std::string_view kHttp2 = "PRI";
// All that it begins with: 24 bytes that are always the same, and the head of a SETTINGS frame. Who
// has sent them will not keep a connection open that never becomes one.
constexpr std::size_t kHttp2GreetingBytes = 24 + 9;
// The type of the record that TLS begins with. It is no character of HTTP.
constexpr char kTlsHandshakeRecord = 0x16;
constexpr std::chrono::seconds kGreetingTimeout{60};
// As etcd's: a client that only connects must not hold a descriptor for long.
constexpr std::chrono::seconds kHandshakeTimeout{10};
constexpr std::chrono::milliseconds kAcceptRetry{100};

int lowest_free_descriptor(tcp::socket& socket) {
  const int lowest = ::dup(socket.native_handle());
  if (lowest < 0) return std::numeric_limits<int>::max();
  ::close(lowest);
  return lowest;
}

}  // namespace

/// A connection that has not said what it speaks.
struct ClientListener::Greeting {
  TimedStreamPtr stream;
  std::array<char, kHttp2GreetingBytes> bytes{};
  std::size_t count = 0;
};

ClientListener::ClientListener(boost::asio::io_context& io,
                               ConnectionLimiter& gate,
                               Handlers handlers)
    : io_(io), acceptor_(io), retry_(io), gate_(gate), handlers_(std::move(handlers)) {}

Result<void> ClientListener::listen(const raftkit::config::Url& url, const std::string& option) {
  url_ = url;
  (url.is_encrypted() ? serves_tls_ : serves_plain_) = true;
  if (url.is_unix()) {
    auto file = SocketFile::listen(url.socket_path(), acceptor_);
    if (!file)
      return raftkit::Error(file.error().code(),
                            "--" + option + ": " + url.text() + ": " + file.error().message());
    socket_file_ = *std::move(file);
    return {};
  }
  auto bound = raftkit::listen(io_.get_executor(), url, option);
  if (!bound) return std::move(bound).error();
  acceptor_ = *std::move(bound);
  return {};
}

bool ClientListener::maybe_share(const raftkit::config::Url& url) {
  if (url.socket_path() != url_->socket_path() || url.host_port() != url_->host_port())
    return false;
  const auto port = url.port_number();
  if (!url.is_unix() && (!port || *port == 0)) return false;  // each gets a port of its own
  (url.is_encrypted() ? serves_tls_ : serves_plain_) = true;
  return true;
}

tcp::endpoint ClientListener::endpoint() const {
  error_code ignored;
  return acceptor_.local_endpoint(ignored);
}

void ClientListener::start(std::shared_ptr<raftkit::Tls> tls) {
  tls_ = std::move(tls);
  boost::asio::post(io_, [self = shared_from_this()] { self->accept(); });
}

void ClientListener::stop() {
  boost::asio::post(io_, [self = shared_from_this()] {
    error_code ignored;
    self->socket_file_.reset();
    self->acceptor_.close(ignored);
    self->retry_.cancel();
  });
}

void ClientListener::accept() {
  acceptor_.async_accept(io_, [self = shared_from_this()](error_code code, tcp::socket socket) {
    if (!self->acceptor_.is_open()) return;
    if (!code) return self->admit(std::move(socket));
    // Out of descriptors: some connection has to close first, and asking at once would only spin.
    self->gate_.log_out_of_descriptors(std::chrono::steady_clock::now());
    self->later([self] { self->accept(); });
  });
}

/// As with etcd, a client too many waits, and all behind it in the system's queue.
void ClientListener::admit(tcp::socket socket) {
  const auto now = std::chrono::steady_clock::now();
  const std::size_t bytes =
      serves_tls_ ? ConnectionLimiter::kEncryptedBytes : ConnectionLimiter::kPlainBytes;
  Place place = gate_.admits(lowest_free_descriptor(socket), now)
                    ? gate_.take_place(handlers_.counts_memory ? bytes : 0, now)
                    : nullptr;
  if (place != nullptr) {
    greet(std::move(socket), std::move(place));
    return accept();
  }
  auto waiting = std::make_shared<tcp::socket>(std::move(socket));
  later([self = shared_from_this(), waiting] { self->admit(std::move(*waiting)); });
}

void ClientListener::later(std::function<void()> then) {
  retry_.expires_after(kAcceptRetry);
  retry_.async_wait([then = std::move(then)](error_code cancelled) {
    if (!cancelled) then();
  });
}

void ClientListener::greet(tcp::socket socket, Place place) {
  if (!url_->is_unix()) platform::tune_client_socket(socket.native_handle());
  if (gate_.limits_memory()) platform::limit_send_queue(socket.native_handle());
  if (!serves_plain_) return encrypt(std::move(socket), std::move(place));
  const auto stream = std::make_shared<TimedStream>(std::move(socket), std::move(place));
  stream->expires_after(kGreetingTimeout);
  serves_tls_ ? await_first_byte(stream)
              : read_greeting(std::make_shared<Greeting>(Greeting{stream}));
}

/// The byte stays in the socket, where TLS expects it.
void ClientListener::await_first_byte(const TimedStreamPtr& stream) {
  const auto greeting = std::make_shared<Greeting>(Greeting{stream});
  stream->stream().lowest_layer().async_receive(
      boost::asio::buffer(greeting->bytes, 1),
      tcp::socket::message_peek,
      [self = shared_from_this(), greeting](error_code failed, std::size_t) {
        if (failed) return greeting->stream->close();
        if (greeting->bytes.front() != kTlsHandshakeRecord) return self->read_greeting(greeting);
        self->encrypt(std::move(greeting->stream->release().lowest_layer()),
                      greeting->stream->place());
      });
}

void ClientListener::encrypt(tcp::socket socket, Place place) {
  // After a reset or a timeout, the socket no longer knows its peer.
  const std::string client = name_of_client(socket);
  const auto stream = std::make_shared<TimedStream>(
      raftkit::Stream(tls_->accepted(std::move(socket))), std::move(place));
  if (handlers_.grpc) stream->stream().prefer_http2();
  stream->expires_after(kHandshakeTimeout);
  stream->stream().async_handshake(
      [self = shared_from_this(), stream, client](const Result<void>& done) {
        if (!done) {
          self->gate_.log_failed_handshake(
              client,
              stream->has_expired() ? "the handshake timed out" : done.error().message(),
              std::chrono::steady_clock::now());
          return stream->close();
        }
        // The bytes decide, not ALPN: some clients and proxies speak another protocol than they
        // agreed.
        stream->expires_after(kGreetingTimeout);
        self->read_greeting(std::make_shared<Greeting>(Greeting{stream}));
      });
}

std::string ClientListener::name_of_client(const tcp::socket& socket) const {
  if (url_->is_unix()) return url_->text();
  error_code gone;
  tcp::endpoint client = socket.remote_endpoint(gone);
  // A listener on a wildcard address sees a client of IPv4 as ::ffff:10.0.0.1.
  if (const auto address = client.address(); address.is_v6() && address.to_v6().is_v4_mapped())
    client.address(make_address_v4(boost::asio::ip::v4_mapped, address.to_v6()));
  std::ostringstream name;
  name << client;
  return gone ? "unknown" : name.str();
}

void ClientListener::read_greeting(const std::shared_ptr<Greeting>& greeting) {
  greeting->stream->async_read_some(
      boost::asio::buffer(greeting->bytes) + greeting->count,
      [self = shared_from_this(), greeting](error_code failed, std::size_t count) {
        if (failed) return greeting->stream->close();
        greeting->count += count;
        self->dispatch(greeting);
      });
}

void ClientListener::dispatch(const std::shared_ptr<Greeting>& greeting) {
  const std::string_view first(greeting->bytes.data(), greeting->count);
  const bool is_http2 = first.starts_with(kHttp2);
  if (first.size() < (is_http2 ? kHttp2GreetingBytes : kHttp2.size()))
    return read_greeting(greeting);
  const auto& handler = is_http2 ? handlers_.grpc : handlers_.http;
  if (!handler) return greeting->stream->close();
  raftkit::Stream stream = greeting->stream->release();
  stream.put_back(first);
  handler(std::move(stream), greeting->stream->place());
}

}  // namespace kvstore
