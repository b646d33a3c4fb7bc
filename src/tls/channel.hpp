// One end of a TLS connection: a socket and its TLS session.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>  // before Asio: Boost 1.74 forgets it
#include <vector>

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "raftkit/result.hpp"

#include "tls/credentials.hpp"
#include "tls/session.hpp"
#include "tls/wire.hpp"

namespace raftkit::tls {

/// A channel keeps itself alive while an operation is pending. Owner: the thread or strand of its
/// executor, or after use_wire() the thread that does the blocking I/O.
class Channel : public std::enable_shared_from_this<Channel> {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Handler = std::function<void(boost::system::error_code, std::size_t)>;

  /// Creates the server side of an accepted connection.
  Channel(Socket socket, const Credentials& credentials);
  /// Creates the client side of a connection to `host`. The server's certificate must match `host`.
  Channel(Socket socket, const Credentials& credentials, const std::string& host);

  void prefer_http2() { session_.prefer_http2(); }
  void async_handshake(std::function<void(Result<void>)> done);
  void async_read(boost::asio::mutable_buffer room, Handler handler);
  void async_write(const std::vector<boost::asio::const_buffer>& bytes, Handler handler);
  /// See Stream::watch().
  void watch(std::function<void()> done);
  void unwatch() { on_watched_ = nullptr; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  void end();
  /// Ends the connection if `rules` revoke a certificate of the other side, or lack its CA. Call it
  /// on the executor, also after use_wire().
  void review(std::shared_ptr<const Rules> rules);

  [[nodiscard]] Socket& socket() { return socket_; }
  [[nodiscard]] const Socket& socket() const { return socket_; }
  [[nodiscard]] std::string_view protocol() const;
  /// Returns the other side's certificate, or null if it presented none.
  [[nodiscard]] CertificatePtr certificate() const;

  // Blocking I/O. After use_wire(), only these functions may be called.

  void use_wire(PatientWire& wire) { wire_ = &wire; }
  std::size_t read(std::span<std::byte> room, boost::system::error_code& failed);
  std::size_t write(std::span<const std::byte> bytes, boost::system::error_code& failed);
  /// Returns whether there is received data that read() has not returned yet.
  [[nodiscard]] bool has_unread() const { return session_.has_input(); }

 private:
  void shake_hands(Handler handler);
  [[nodiscard]] Error failure_of(const boost::system::error_code& failed) const;
  /// Sends a readable HTTP error to a client that sent plain HTTP.
  void answer_plain_http(std::function<void()> then);
  /// Calls `then` when the session has input or the socket fails, but never from inside this call.
  template <class Then>
  void await_input(Then then);
  /// Gives the session what has arrived at the socket, without blocking.
  [[nodiscard]] boost::system::error_code receive();
  void await_record();
  void on_watched(const boost::system::error_code& failed);
  /// Encrypts at most kWriteBytes. The outcome's count is the number of bytes consumed.
  Session::Outcome encrypt(const std::vector<boost::asio::const_buffer>& bytes);
  /// Sends all of the session's output, then reports `count`. Only one send may be pending.
  void send(std::size_t count, Handler handler);
  /// Sends pending TLS alerts without blocking. Any remainder is sent with the next write.
  void send_alerts();
  void post(Handler handler, const boost::system::error_code& failed);

  Socket socket_;
  Session session_;
  PatientWire* wire_ = nullptr;
  std::vector<CertificatePtr> chain_;         ///< of the other side, once it is verified
  std::shared_ptr<const Rules> newer_rules_;  ///< than those of the handshake
  std::atomic<bool> is_revoked_ = false;

  bool is_sending_ = false;
  std::vector<std::byte> sending_;  ///< taken from the session, whose output may grow meanwhile
  bool is_ending_ = false;

  bool is_watching_ = false;
  bool has_ended_ = false;
  std::function<void()> on_watched_;
  struct Reader {
    boost::asio::mutable_buffer room;
    Handler handler;
  };
  std::optional<Reader> reader_;  ///< a read that began while watch() was pending
};

}  // namespace raftkit::tls
