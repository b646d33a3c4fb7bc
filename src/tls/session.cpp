#include "tls/session.hpp"

#include <algorithm>
#include <cstring>
#include <new>
#include <string_view>
#include <utility>  // before Asio: Boost 1.74 forgets it

#include <boost/asio/error.hpp>
#include <boost/asio/ssl/error.hpp>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "tls/names.hpp"

namespace raftkit::tls {

namespace {

/// Far more than a handshake or a write makes. It ends a connection whose other side provokes
/// alerts and does not read them.
constexpr std::size_t kMaxOutputBytes = std::size_t{1} << 20;

// The server's ALPN preferences as on the wire, with a length before each name.
constexpr std::string_view kHttp1First = "\x08http/1.1\x02h2";
constexpr std::string_view kHttp2First = "\x02h2\x08http/1.1";

}  // namespace

struct Session::Callbacks {
  static int read(BIO* wire, char* room, std::size_t size, std::size_t* count) {
    Session& session = *static_cast<Session*>(BIO_get_data(wire));
    auto& unread = session.unread_;
    *count = std::min(size, unread.size());
    if (unread.empty()) {
      BIO_set_retry_read(wire);
      return 0;
    }
    std::memcpy(room, unread.data(), *count);
    unread = unread.subspan(*count);
    if (unread.empty()) session.input_.reset();
    return 1;
  }

  static int write(BIO* wire, const char* data, std::size_t size, std::size_t* count) {
    Session& session = *static_cast<Session*>(BIO_get_data(wire));
    const auto bytes = std::as_bytes(std::span(data, size));
    try {
      if (session.output_.size() > kMaxOutputBytes) throw std::bad_alloc();
      session.output_.insert(session.output_.end(), bytes.begin(), bytes.end());
    } catch (const std::bad_alloc&) {
      session.failure_ = boost::asio::error::no_buffer_space;
      return 0;
    }
    *count = size;
    return 1;
  }

  static long control(BIO* /*wire*/, int command, long /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static Session& session_of(const SSL* connection) {
    return *static_cast<Session*>(BIO_get_data(SSL_get_rbio(connection)));
  }

  static const SSL* connection_of(const X509_STORE_CTX* store) {
    return static_cast<SSL*>(
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  }

  static int verify(int is_good, X509_STORE_CTX* store) {
    return session_of(connection_of(store)).verifier_.verify(is_good == 1, store) ? 1 : 0;
  }

  static int is_issuer(X509_STORE_CTX* store, X509* certificate, X509* issuer) {
    const SSL* const connection = connection_of(store);
    // There is none when OpenSSL completes this side's own chain from the CA bundle.
    if (connection == nullptr) return is_issued_by(*certificate, *issuer) ? 1 : 0;
    const auto* const shown = X509_STORE_CTX_get0_untrusted(store);
    return session_of(connection).verifier_.check_issuer(*certificate, *issuer, shown) ? 1 : 0;
  }

  // NOLINTNEXTLINE(readability-function-size): OpenSSL's signature
  static int choose_protocol(SSL* connection,
                             const unsigned char** chosen,
                             unsigned char* size,
                             const unsigned char* offered,
                             unsigned int offered_size,
                             void* /*unused*/) {
    const std::string_view own = session_of(connection).prefers_http2_ ? kHttp2First : kHttp1First;
    unsigned char* common = nullptr;
    const int outcome = SSL_select_next_proto(
        &common,
        size,
        static_cast<const unsigned char*>(static_cast<const void*>(own.data())),
        static_cast<unsigned int>(own.size()),
        offered,
        offered_size);
    *chosen = common;
    return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
  }

  /// Never freed: a connection may outlive static objects.
  static const BIO_METHOD* method() {
    static const BIO_METHOD* const shared = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "raftkit");
      if (made == nullptr) throw std::bad_alloc();
      BIO_meth_set_read_ex(made, read);
      BIO_meth_set_write_ex(made, write);
      BIO_meth_set_ctrl(made, control);
      return made;
    }();
    return shared;
  }
};

Session::Session(SSL_CTX& context, std::shared_ptr<const Rules> rules)
    : verifier_(std::move(rules)), connection_(SSL_new(&context)) {
  BIO* const wire = connection_ == nullptr ? nullptr : BIO_new(Callbacks::method());
  if (wire == nullptr) throw std::bad_alloc();
  // OpenSSL would keep a buffer for one record in each direction, even on an idle connection.
  SSL_set_mode(connection(), SSL_MODE_RELEASE_BUFFERS);
  BIO_set_data(wire, this);
  SSL_set_bio(connection(), wire, wire);
  if (const int mode = SSL_get_verify_mode(connection()); mode != SSL_VERIFY_NONE)
    SSL_set_verify(connection(), mode, Callbacks::verify);
  SSL_set_accept_state(connection());
}

Session::Session(SSL_CTX& context, std::shared_ptr<const Rules> rules, const std::string& host)
    : Session(context, std::move(rules)) {
  SSL_set_connect_state(connection());
  verifier_.expect_server(host);
  if (is_ip_address(host)) return;
  // A server name has no final dot (RFC 6066, 3). The macro for setting it casts in the old way.
  std::string name = host.substr(0, host.find_last_not_of('.') + 1);
  SSL_ctrl(connection(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
}

void Session::prepare(SSL_CTX& context) {
  X509_STORE_set_check_issued(SSL_CTX_get_cert_store(&context), Callbacks::is_issuer);
  // The CertificateVerifier checks the purpose and the names. As in Go, the name constraints of a
  // CA do not apply to the common name.
  SSL_CTX_set_purpose(&context, X509_PURPOSE_ANY);
  X509_VERIFY_PARAM_set_hostflags(SSL_CTX_get0_param(&context),
                                  X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  SSL_CTX_set_alpn_select_cb(&context, Callbacks::choose_protocol, nullptr);
}

template <class Call>
Session::Step Session::attempt(const Call& call) {
  if (failure_) return Outcome{failure_};
  // Errors that other code has left with this thread would count as this call's. Looking is much
  // cheaper than clearing.
  if (ERR_peek_error() != 0) ERR_clear_error();
  std::size_t count = 0;
  const int result = call(&count);
  if (failure_) return Outcome{failure_};
  if (result == 1) return Outcome{{}, count};
  const int kind = SSL_get_error(connection(), result);
  if (kind == SSL_ERROR_WANT_READ) return std::nullopt;
  if (kind == SSL_ERROR_ZERO_RETURN) return Outcome{boost::asio::error::eof};
  failure_.assign(static_cast<int>(ERR_get_error()), boost::asio::error::get_ssl_category());
  if (!failure_) failure_ = boost::asio::ssl::error::unexpected_result;
  return Outcome{failure_};
}

Session::Step Session::shake_hands() {
  return attempt([&](std::size_t*) { return SSL_do_handshake(connection()); });
}

Session::Step Session::read(std::span<std::byte> room) {
  const auto read_record = [&](std::size_t* count) {
    return SSL_read_ex(connection(), room.data(), room.size(), count);
  };
  std::size_t all = 0;
  while (!room.empty() && (all == 0 || has_input())) {
    const Step step = attempt(read_record);
    if (!step || step->failed) return all == 0 ? step : Outcome{{}, all};
    all += step->count;
    room = room.subspan(step->count);
  }
  return Outcome{{}, all};
}

Session::Step Session::peek() {
  std::byte first{};
  return attempt([&](std::size_t* count) { return SSL_peek_ex(connection(), &first, 1, count); });
}

boost::system::error_code Session::write(std::span<const std::byte> bytes) {
  if (bytes.empty()) return {};
  const Step step = attempt([&](std::size_t* count) {
    return SSL_write_ex(connection(), bytes.data(), bytes.size(), count);
  });
  // Only amid a message of the handshake does a write need input.
  return step ? step->failed : boost::asio::error::not_connected;
}

void Session::end() {
  if (!failure_) SSL_shutdown(connection());
}

std::span<std::byte> Session::input_room() {
  if (input_ == nullptr) input_ = std::make_unique_for_overwrite<Input>();
  return *input_;
}

void Session::on_received(std::size_t count) {
  unread_ = input_room().first(count);
  if (count == 0) input_.reset();
}

bool Session::has_input() const {
  return !unread_.empty() || failure_ || SSL_pending(connection()) > 0 ||
         (SSL_get_shutdown(connection()) & SSL_RECEIVED_SHUTDOWN) != 0;
}

}  // namespace raftkit::tls
