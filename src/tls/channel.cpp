#include "tls/channel.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <sys/socket.h>

#include <boost/asio/post.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/asio/write.hpp>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/sslerr.h>

#include "raftkit/stream.hpp"

namespace raftkit::tls {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr std::string_view kPlainHttp =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
    "this port uses TLS: use https, not http\r\n";

bool is_reason(const error_code& failed, int reason) {
  return failed.category() == asio::error::get_ssl_category() &&
         ERR_GET_REASON(static_cast<unsigned long>(failed.value())) == reason;
}

SSL_CTX& handle_of(const asio::ssl::context& context) {
  return *const_cast<asio::ssl::context&>(context).native_handle();  // Asio's accessor is not const
}

}  // namespace

Channel::Channel(Socket socket, const Credentials& credentials)
    : socket_(std::move(socket)), session_(handle_of(credentials.port), credentials.rules) {}

Channel::Channel(Socket socket, const Credentials& credentials, const std::string& host)
    : socket_(std::move(socket)), session_(handle_of(credentials.calls), credentials.rules, host) {}

// Many close the connection without a word of TLS. That counts as its end: what is sent here says
// itself whether it is whole.
template <class Then>
void Channel::await_input(Then then) {
  if (session_.has_input()) {
    return asio::post(
        socket_.get_executor(), [self = shared_from_this(), then = std::move(then)]() mutable {
          then(self->socket_.is_open() ? error_code() : asio::error::operation_aborted);
        });
  }
  // A pending read would need a buffer for as long as the connection is idle.
  socket_.async_wait(Socket::wait_read,
                     [self = shared_from_this(), then = std::move(then)](
                         error_code failed) mutable { then(failed ? failed : self->receive()); });
}

error_code Channel::receive() {
  if (!socket_.is_open()) return asio::error::operation_aborted;
  if (is_revoked_) return asio::error::connection_aborted;
  const auto room = session_.input_room();
  const auto count = ::recv(socket_.native_handle(), room.data(), room.size(), MSG_DONTWAIT);
  const int error = count < 0 ? errno : 0;
  session_.on_received(count < 0 ? 0 : static_cast<std::size_t>(count));
  if (count == 0) return asio::error::eof;
  // Without input, the caller's next step is empty, and it waits again.
  if (error == 0 || error == EAGAIN || error == EINTR) return {};
  return {error, asio::error::get_system_category()};
}

void Channel::post(Handler handler, const error_code& failed) {
  asio::post(socket_.get_executor(),
             [handler = std::move(handler), failed] { handler(failed, 0); });
}

void Channel::async_handshake(std::function<void(Result<void>)> done) {
  shake_hands([this, done = std::move(done)](error_code failed, std::size_t) {
    if (!failed) {
      const bool is_verified = SSL_get_verify_mode(session_.connection()) != SSL_VERIFY_NONE;
      const auto* const chain =
          is_verified ? SSL_get0_verified_chain(session_.connection()) : nullptr;
      for (int i = 0; i < sk_X509_num(chain); ++i) {
        if (X509_up_ref(sk_X509_value(chain, i)) == 1) chain_.emplace_back(sk_X509_value(chain, i));
      }
      if (newer_rules_ != nullptr) review(newer_rules_);
      if (!is_revoked_) return done({});
      return done(
          Error(Errc::malformed, "its certificate has just been revoked, or its CA removed"));
    }
    const Error error = failure_of(failed);
    if (!is_reason(failed, SSL_R_HTTP_REQUEST)) return done(error);
    answer_plain_http([done, error] { done(error); });
  });
}

/// The owner's pending operations fail, so it closes the socket as after any lost connection.
void Channel::review(std::shared_ptr<const Rules> rules) {
  newer_rules_ = std::move(rules);
  const Certificates& bundle = *newer_rules_->trusted;
  // The CA is mostly still there, which needs no check of a signature.
  const auto is_own_ca = [this](const auto& ca) {
    return X509_cmp(ca.get(), chain_.back().get()) == 0;
  };
  if (std::ranges::none_of(chain_, [&](const auto& each) { return newer_rules_->revoke(*each); }) &&
      (chain_.empty() || bundle.empty() || std::ranges::any_of(bundle, is_own_ca) ||
       is_anchored_in(chain_, bundle, Dates::ignored)))
    return;
  is_revoked_ = true;
  error_code ignored;
  socket_.shutdown(Socket::shutdown_both, ignored);
}

void Channel::shake_hands(Handler handler) {
  const Session::Step step = session_.shake_hands();
  // Also after a failure: the other side is told why.
  send(0, [this, step, handler = std::move(handler)](error_code unsent, std::size_t) {
    if (step && step->failed) return handler(step->failed, 0);
    if (step || unsent) return handler(unsent, 0);
    await_input(
        [this, handler](error_code failed) { failed ? handler(failed, 0) : shake_hands(handler); });
  });
}

Error Channel::failure_of(const error_code& failed) const {
  if (!session_.why_refused().empty()) return {Errc::malformed, session_.why_refused()};
  if (failed == asio::error::eof)
    return {Errc::peer_unreachable, "the connection was closed during the TLS handshake"};
  const bool is_connection_lost = failed.category() != asio::error::get_ssl_category();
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
  if (room.size() == 0) return post(std::move(handler), {});
  if (is_watching_) {
    reader_ = {room, std::move(handler)};
    return;
  }
  await_input([this, room, handler = std::move(handler)](error_code failed) mutable {
    if (failed) return handler(failed, 0);
    const Session::Step step = session_.read({static_cast<std::byte*>(room.data()), room.size()});
    send_alerts();
    step ? handler(step->failed, step->count) : async_read(room, std::move(handler));
  });
}

void Channel::watch(std::function<void()> done) {
  on_watched_ = std::move(done);
  if (!std::exchange(is_watching_, true)) await_record();
}

void Channel::await_record() {
  await_input([this](error_code failed) {
    if (failed) return on_watched(failed);
    const Session::Step step = session_.peek();
    send_alerts();
    step ? on_watched(step->failed) : await_record();
  });
}

void Channel::on_watched(const error_code& failed) {
  is_watching_ = false;
  has_ended_ = static_cast<bool>(failed);
  if (auto reader = std::exchange(reader_, std::nullopt))
    return failed ? reader->handler(failed, 0)
                  : async_read(reader->room, std::move(reader->handler));
  if (const auto done = std::exchange(on_watched_, nullptr)) done();
}

void Channel::async_write(const std::vector<asio::const_buffer>& bytes, Handler handler) {
  if (is_ending_) return post(std::move(handler), asio::error::shut_down);
  const auto [failed, count] = encrypt(bytes);
  if (failed) return post(std::move(handler), failed);
  send(count, std::move(handler));
}

Session::Outcome Channel::encrypt(const std::vector<asio::const_buffer>& bytes) {
  const std::size_t all = std::min(asio::buffer_size(bytes), kWriteBytes);
  session_.output().reserve(session_.output().size() + encrypted_size(all));
  std::array<std::byte, kRecordBytes> record;  // small pieces share one
  std::size_t gathered = 0;
  std::size_t count = 0;
  for (asio::const_buffer piece : bytes) {
    while (piece.size() != 0 && count < all) {
      const std::size_t size = std::min(kRecordBytes, all - count);
      const std::byte* content = record.data();
      if (gathered == 0 && piece.size() >= size) {
        content = static_cast<const std::byte*>(piece.data());
        piece += size;
      } else {
        const std::size_t copied = asio::buffer_copy(asio::buffer(record, size) + gathered, piece);
        piece += copied;
        gathered += copied;
        if (gathered < size) break;
      }
      if (const error_code failed = session_.write({content, size})) return {failed};
      count += size;
      gathered = 0;
    }
  }
  return {{}, count};
}

void Channel::send(std::size_t count, Handler handler) {
  is_sending_ = true;
  if (sending_.empty()) sending_.swap(session_.output());
  auto on_sent = [this, self = shared_from_this(), count, handler = std::move(handler)](
                     error_code failed, std::size_t sent) mutable {
    sending_.erase(sending_.begin(), sending_.begin() + static_cast<std::ptrdiff_t>(sent));
    if (sending_.empty()) sending_.shrink_to_fit();  // the connection may be idle from now on
    if (!failed && !(sending_.empty() && session_.output().empty()))
      return send(count, std::move(handler));
    is_sending_ = false;
    error_code ignored;
    if (is_ending_) socket_.shutdown(Socket::shutdown_send, ignored);
    handler(failed, failed ? 0 : count);
  };
  socket_.async_write_some(asio::buffer(sending_), std::move(on_sent));
}

void Channel::send_alerts() {
  std::vector<std::byte>& alerts = session_.output();
  if (alerts.empty() || !sending_.empty()) return;
  const auto sent =
      ::send(socket_.native_handle(), alerts.data(), alerts.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent > 0) alerts.erase(alerts.begin(), alerts.begin() + sent);
}

void Channel::end() {
  if (std::exchange(is_ending_, true)) return;
  session_.end();
  if (!is_sending_) send(0, [](error_code, std::size_t) {});
}

std::string_view Channel::protocol() const {
  const unsigned char* name = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(session_.connection(), &name, &size);
  return {reinterpret_cast<const char*>(name), size};
}

CertificatePtr Channel::certificate() const {
  return CertificatePtr(SSL_get1_peer_certificate(session_.connection()));
}

std::size_t Channel::read(std::span<std::byte> room, error_code& failed) {
  while (!is_revoked_) {
    if (const Session::Step step = session_.read(room)) {
      failed = step->failed;
      return step->count;
    }
    session_.on_received(wire_->read_wire(session_.input_room(), failed));
    if (failed) return 0;
  }
  failed = asio::error::connection_aborted;
  return 0;
}

std::size_t Channel::write(std::span<const std::byte> bytes, error_code& failed) {
  bytes = bytes.first(std::min(bytes.size(), kWriteBytes));
  failed = is_revoked_ ? error_code(asio::error::connection_aborted) : session_.write(bytes);
  for (std::span rest(session_.output()); !rest.empty() && !failed;)
    rest = rest.subspan(wire_->write_wire(rest, failed));
  session_.output().clear();
  return failed ? 0 : bytes.size();
}

}  // namespace raftkit::tls
