// One end of an encrypted connection.
#pragma once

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
#include "tls/engine.hpp"
#include "tls/wire.hpp"

namespace raftkit::tls {

/// Keeps itself alive while something is under way. Owner: the thread or strand of its executor;
/// after use_wire() the thread that waits.
class Channel : public std::enable_shared_from_this<Channel> {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Handler = std::function<void(boost::system::error_code, std::size_t)>;

  /// One that was accepted.
  Channel(Socket socket, const Credentials& credentials);
  /// One that was opened to `host`, whose certificate must be for it.
  Channel(Socket socket, const Credentials& credentials, const std::string& host);

  void prefer_http2() { engine_.prefer_http2(); }
  void async_handshake(std::function<void(Result<void>)> done);
  void async_read(boost::asio::mutable_buffer room, Handler handler);
  void async_write(const std::vector<boost::asio::const_buffer>& bytes, Handler handler);
  /// As Stream's.
  void watch(std::function<void()> done);
  void unwatch() { on_watched_ = nullptr; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  void end();

  [[nodiscard]] Socket& socket() { return socket_; }
  [[nodiscard]] const Socket& socket() const { return socket_; }
  [[nodiscard]] std::string_view protocol() const;
  /// That the other side has shown; null: none.
  [[nodiscard]] CertificatePtr certificate() const;

  // For a thread that may wait. After use_wire() it calls these alone.

  void use_wire(PatientWire& wire) { wire_ = &wire; }
  std::size_t read(std::span<std::byte> room, boost::system::error_code& failed);
  std::size_t write(std::span<const std::byte> bytes, boost::system::error_code& failed);
  /// Whether something has been received that read() has not given yet.
  [[nodiscard]] bool has_unread() const { return engine_.has_input(); }

 private:
  void shake_hands(Handler handler);
  [[nodiscard]] Error failure_of(const boost::system::error_code& failed) const;
  /// A client that speaks HTTP is told so in words that it shows.
  void answer_plain_http(std::function<void()> then);
  /// Calls `then` with the socket's error, or when the engine has input; never at once.
  template <class Then>
  void await_input(Then then);
  void await_record();
  void on_watched(const boost::system::error_code& failed);
  /// Up to a limit; the count says how much.
  Engine::Outcome encrypt(const std::vector<boost::asio::const_buffer>& bytes);
  /// Sends all of the engine's output, then reports `count`. One at a time.
  void send(std::size_t count, Handler handler);
  /// What the socket does not take at once goes with the next write.
  void send_alerts();
  void post(Handler handler, const boost::system::error_code& failed);

  Socket socket_;
  Engine engine_;
  PatientWire* wire_ = nullptr;

  bool is_sending_ = false;
  std::vector<std::byte> sending_;  ///< taken from the engine, whose output may grow meanwhile
  bool is_ending_ = false;

  bool is_watching_ = false;
  bool has_ended_ = false;
  std::function<void()> on_watched_;
  struct Reader {
    boost::asio::mutable_buffer room;
    Handler handler;
  };
  std::optional<Reader> reader_;  ///< came while watch() waited
};

}  // namespace raftkit::tls
