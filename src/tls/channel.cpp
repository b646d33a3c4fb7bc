#include "tls/channel.hpp"

#include <algorithm>

#include <boost/asio/post.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/asio/write.hpp>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/sslerr.h>
#include <openssl/x509v3.h>

#include "raftkit/stream.hpp"

namespace raftkit::tls {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// What goes into one record.
constexpr std::size_t kRecordBytes = std::size_t{16} << 10;

constexpr std::string_view kPlainHttp =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
    "this port is encrypted: write https, not http\r\n";

bool is_address(const std::string& host) {
  error_code failed;
  asio::ip::make_address(host, failed);
  return !failed;
}

bool is_reason(const error_code& failed, int reason) {
  return failed.category() == asio::error::get_ssl_category() &&
         ERR_GET_REASON(static_cast<unsigned long>(failed.value())) == reason;
}

/// Many close the connection without a word. What is sent here says itself where it ends.
error_code without_truncation(const error_code& failed) {
  return failed == asio::ssl::error::stream_truncated ? error_code(asio::error::eof) : failed;
}

}  // namespace

Channel::Channel(Socket socket, const Credentials& credentials)
    : stream_(Wire(std::move(socket)), const_cast<asio::ssl::context&>(credentials.port)),
      role_(asio::ssl::stream_base::server) {
  judge_with(credentials);
}

Channel::Channel(Socket socket, const Credentials& credentials, const std::string& host)
    : stream_(Wire(std::move(socket)), const_cast<asio::ssl::context&>(credentials.calls)),
      role_(asio::ssl::stream_base::client) {
  SSL* const connection = stream_.native_handle();
  if (is_address(host)) {
    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(connection), host.c_str());
  } else {
    // The macro for it casts in the old way.
    SSL_ctrl(connection,
             SSL_CTRL_SET_TLSEXT_HOSTNAME,
             TLSEXT_NAMETYPE_host_name,
             const_cast<char*>(host.c_str()));
    SSL_set_hostflags(connection, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    SSL_set1_host(connection, host.c_str());
  }
  judge_with(credentials);
}

void Channel::judge_with(const Credentials& credentials) {
  error_code ignored;
  stream_.set_verify_callback(Judge(credentials.rules, why_refused_), ignored);
}

void Channel::async_handshake(std::function<void(Result<void>)> done) {
  stream_.async_handshake(role_,
                          [self = shared_from_this(), done = std::move(done)](error_code failed) {
                            if (!failed) return done({});
                            const Error error = self->failure_of(failed);
                            if (!is_reason(failed, SSL_R_HTTP_REQUEST)) return done(error);
                            self->answer_plain_http([done, error] { done(error); });
                          });
}

Error Channel::failure_of(const error_code& failed) const {
  if (!why_refused_->empty()) return {Errc::malformed, *why_refused_};
  const bool is_connection_lost = failed == asio::error::eof ||
                                  failed == asio::ssl::error::stream_truncated ||
                                  failed.category() != asio::error::get_ssl_category();
  return {is_connection_lost ? Errc::peer_unreachable : Errc::malformed, describe(failed)};
}

void Channel::answer_plain_http(std::function<void()> then) {
  asio::async_write(socket(),
                    asio::buffer(kPlainHttp),
                    [self = shared_from_this(), then = std::move(then)](error_code, std::size_t) {
                      error_code ignored;
                      self->socket().shutdown(Socket::shutdown_send, ignored);
                      then();
                    });
}

void Channel::async_read(asio::mutable_buffer room, Handler handler) {
  if (is_watching_) {
    reader_ = {room, std::move(handler)};
  } else if (has_byte_) {
    give_first_byte(room, std::move(handler));
  } else if (failure_) {
    asio::post(socket().get_executor(),
               [failed = failure_, handler = std::move(handler)] { handler(failed, 0); });
  } else {
    stream_.async_read_some(room,
                            [self = shared_from_this(), room, handler = std::move(handler)](
                                error_code failed, std::size_t count) {
                              if (!failed) count += self->read_received(room + count);
                              handler(without_truncation(failed), count);
                            });
  }
}

std::size_t Channel::read_received(asio::mutable_buffer room) {
  SSL* const connection = stream_.native_handle();
  const std::size_t size = room.size();
  while (room.size() > 0 && BIO_ctrl_pending(SSL_get_rbio(connection)) > 0) {
    std::size_t count = 0;
    if (SSL_read_ex(connection, room.data(), room.size(), &count) != 1) {
      // Without an error the rest of a record is still to come, or the other side has ended.
      failure_.assign(static_cast<int>(ERR_get_error()), asio::error::get_ssl_category());
      break;
    }
    room += count;
  }
  return size - room.size();
}

void Channel::give_first_byte(asio::mutable_buffer room, Handler handler) {
  has_byte_ = false;
  *static_cast<std::byte*>(room.data()) = byte_;
  asio::post(socket().get_executor(), [handler = std::move(handler)] { handler({}, 1); });
}

void Channel::async_write(const std::vector<asio::const_buffer>& bytes, Handler handler) {
  const auto first =
      std::find_if(bytes.begin(), bytes.end(), [](const auto& piece) { return piece.size() != 0; });
  asio::const_buffer next = first == bytes.end() ? asio::const_buffer() : *first;
  if (next.size() < kRecordBytes && bytes.end() - first > 1) {
    gathered_.resize(kRecordBytes);
    const std::size_t size = asio::buffer_copy(asio::buffer(gathered_), bytes);
    next = asio::buffer(gathered_, size);
  }
  stream_.async_write_some(next,
                           [self = shared_from_this(), handler = std::move(handler)](
                               error_code failed, std::size_t count) { handler(failed, count); });
}

void Channel::watch(std::function<void()> done) {
  on_watched_ = std::move(done);
  if (std::exchange(is_watching_, true)) return;
  stream_.async_read_some(
      asio::buffer(&byte_, 1),
      [self = shared_from_this()](error_code failed, std::size_t) { self->on_watched(failed); });
}

void Channel::on_watched(const error_code& failed) {
  is_watching_ = false;
  has_ended_ = static_cast<bool>(failed);
  has_byte_ = !failed;
  if (auto reader = std::exchange(reader_, std::nullopt)) {
    if (failed) return reader->handler(without_truncation(failed), 0);
    return give_first_byte(reader->room, std::move(reader->handler));
  }
  if (const auto done = std::exchange(on_watched_, nullptr)) done();
}

void Channel::end() {
  stream_.async_shutdown([self = shared_from_this()](error_code) {
    error_code ignored;
    self->socket().shutdown(Socket::shutdown_send, ignored);
  });
}

std::string_view Channel::protocol() const {
  const unsigned char* name = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(stream_.native_handle(), &name, &size);
  return {static_cast<const char*>(static_cast<const void*>(name)), size};
}

CertificatePtr Channel::certificate() const {
  return CertificatePtr(SSL_get1_peer_certificate(stream_.native_handle()));
}

std::size_t Channel::read(std::span<std::byte> room, error_code& failed) {
  const std::size_t count = stream_.read_some(asio::buffer(room.data(), room.size()), failed);
  failed = without_truncation(failed);
  return count;
}

std::size_t Channel::write(std::span<const std::byte> bytes, error_code& failed) {
  return stream_.write_some(asio::buffer(bytes.data(), bytes.size()), failed);
}

bool Channel::has_unread() const {
  return SSL_has_pending(stream_.native_handle()) == 1;
}

}  // namespace raftkit::tls
