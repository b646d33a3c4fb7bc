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
#include <boost/asio/ssl/stream.hpp>

#include "raftkit/result.hpp"

#include "tls/credentials.hpp"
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

  void async_handshake(std::function<void(Result<void>)> done);
  void async_read(boost::asio::mutable_buffer room, Handler handler);
  void async_write(const std::vector<boost::asio::const_buffer>& bytes, Handler handler);
  /// As Stream's.
  void watch(std::function<void()> done);
  void unwatch() { on_watched_ = nullptr; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  void end();

  [[nodiscard]] Socket& socket() { return stream_.lowest_layer(); }
  [[nodiscard]] const Socket& socket() const { return stream_.lowest_layer(); }
  [[nodiscard]] std::string_view protocol() const;
  /// That the other side has shown; null: none.
  [[nodiscard]] CertificatePtr certificate() const;

  // For a thread that may wait.

  void use_wire(PatientWire& wire) { stream_.next_layer().replace_by(wire); }
  std::size_t read(std::span<std::byte> room, boost::system::error_code& failed);
  std::size_t write(std::span<const std::byte> bytes, boost::system::error_code& failed);
  /// Whether something has been received that read() gives without waiting.
  [[nodiscard]] bool has_unread() const;

 private:
  using TlsStream = boost::asio::ssl::stream<Wire>;

  void judge_with(const Credentials& credentials);
  [[nodiscard]] Error failure_of(const boost::system::error_code& failed) const;
  /// A client that speaks HTTP is told so in words that it shows.
  void answer_plain_http(std::function<void()> then);
  /// Asio gives one record at a time. This adds those that arrived with it, so that the reader
  /// works on them, and answers them, together.
  std::size_t read_received(boost::asio::mutable_buffer room);
  void on_watched(const boost::system::error_code& failed);
  void give_first_byte(boost::asio::mutable_buffer room, Handler handler);

  mutable TlsStream stream_;  // Asio's accessors are not const
  boost::asio::ssl::stream_base::handshake_type role_;
  std::shared_ptr<std::string> why_refused_ = std::make_shared<std::string>();
  std::vector<std::byte> gathered_;    ///< small pieces that are written together
  boost::system::error_code failure_;  ///< that read_received() met, for the next reader

  // watch() reads a byte, which the next reader gets first.
  bool is_watching_ = false;
  bool has_ended_ = false;
  std::byte byte_{};
  bool has_byte_ = false;
  std::function<void()> on_watched_;
  struct Reader {
    boost::asio::mutable_buffer room;
    Handler handler;
  };
  std::optional<Reader> reader_;  ///< came while the byte was awaited
};

}  // namespace raftkit::tls
