// A TCP connection, encrypted or not: what the transport and an embedder's own ports run on.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>  // before Asio: Boost 1.74 forgets it
#include <vector>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/system_executor.hpp>

#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tls_options.hpp"

namespace raftkit {

namespace tls {
class Channel;
}

/// The certificates and rules of one port, or of all connections that are opened. Owner: the thread
/// or strand of its connections.
class Tls {
 public:
  /// Errors: invalid_option, naming the file or the value, and why it cannot be used.
  [[nodiscard]] static Result<std::shared_ptr<Tls>> open(const TlsOptions& options,
                                                         std::shared_ptr<LogSink> log);

  Tls() = default;
  virtual ~Tls() = default;
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;
  Tls(Tls&&) = delete;
  Tls& operator=(Tls&&) = delete;

  /// A connection that was accepted, and one that was opened to `host`, a name or an address.
  /// Neither is encrypted before async_handshake() has ended well.
  [[nodiscard]] virtual std::shared_ptr<tls::Channel> accepted(
      boost::asio::ip::tcp::socket socket) = 0;
  [[nodiscard]] virtual std::shared_ptr<tls::Channel> opened(boost::asio::ip::tcp::socket socket,
                                                             const std::string& host) = 0;

  /// Checks the files and warns of expiry every few seconds, also while no connection is made.
  /// `executor` is the owner's; it has work until stop_checks(), or until this is destroyed.
  virtual void start_checks(const boost::asio::any_io_executor& /*executor*/) {}
  virtual void stop_checks() {}
};

/// What both kinds of connection can do; Asio's AsyncReadStream and AsyncWriteStream. Owner: the
/// thread or strand of its executor. It must outlive what is under way on it.
class Stream {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name
  using executor_type = boost::asio::any_io_executor;
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name
  using lowest_layer_type = Socket;

  Stream(Socket socket) : socket_(std::move(socket)) {}  // NOLINT(google-explicit-constructor)
  explicit Stream(std::shared_ptr<tls::Channel> channel);

  [[nodiscard]] executor_type get_executor() { return lowest_layer().get_executor(); }
  [[nodiscard]] Socket& lowest_layer();
  [[nodiscard]] const Socket& lowest_layer() const;
  [[nodiscard]] bool is_encrypted() const { return channel_ != nullptr; }
  /// Null if it is not encrypted.
  [[nodiscard]] const std::shared_ptr<tls::Channel>& channel() const { return channel_; }

  /// Before the handshake of an accepted connection: a client that offers both h2 and http/1.1 gets
  /// h2. Otherwise it gets http/1.1.
  void prefer_http2();
  /// First of all if it is encrypted. Errors: peer_unreachable: the connection ended · malformed:
  /// the other side speaks something else, or refuses, or is refused; the message says why.
  void async_handshake(std::function<void(Result<void>)> done);
  /// What both sides have agreed to speak: "h2", "http/1.1" or nothing.
  [[nodiscard]] std::string_view protocol() const;
  /// Whether the other side has shown a certificate, and that is for this host, or for no host in
  /// particular.
  [[nodiscard]] bool has_certificate() const;
  [[nodiscard]] bool is_certified_for(const std::string& host) const;

  template <class Buffers, class Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_initiate<Token, Signature>(
        [this](auto handler, const Buffers& room) {
          if (!put_back_.empty()) return read_put_back(first_of(room), kept(std::move(handler)));
          if (channel_ == nullptr) return socket_.async_read_some(room, std::move(handler));
          read_encrypted(first_of(room), kept(std::move(handler)));
        },
        token,
        buffers);
  }
  template <class Buffers, class Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_initiate<Token, Signature>(
        [this](auto handler, const Buffers& bytes) {
          if (channel_ == nullptr) return socket_.async_write_some(bytes, std::move(handler));
          write_encrypted(
              {boost::asio::buffer_sequence_begin(bytes), boost::asio::buffer_sequence_end(bytes)},
              kept(std::move(handler)));
        },
        token,
        buffers);
  }

  /// The next reads give `bytes` first, so that a listener can read what a connection begins with
  /// and then hand it on. watch() does not see them.
  void put_back(std::string_view bytes) { put_back_.insert(0, bytes); }

  /// Calls `done` when there is something to be read, or never will be. Nothing else may read until
  /// then, or until unwatch(), after which `done` is not called any more.
  void watch(std::function<void()> done);
  void unwatch();
  /// After watch(): whether the other side has gone.
  [[nodiscard]] bool has_ended() const;

  /// Tells the other side that nothing more comes; reading goes on.
  void end();
  void close();

 private:
  using Signature = void(boost::system::error_code, std::size_t);
  using Handler = std::function<Signature>;

  template <class Buffers>
  static boost::asio::mutable_buffer first_of(const Buffers& buffers) {
    const auto end = boost::asio::buffer_sequence_end(buffers);
    for (auto at = boost::asio::buffer_sequence_begin(buffers); at != end; ++at)
      if (const boost::asio::mutable_buffer buffer(*at); buffer.size() != 0) return buffer;
    return {};
  }
  /// Asio's own handlers can only be moved, and may belong on another executor.
  template <class Any>
  Handler kept(Any handler) {
    auto shared = std::make_shared<Any>(std::move(handler));
    if constexpr (std::is_same_v<boost::asio::associated_executor_t<Any>,
                                 boost::asio::system_executor>) {
      // It has none of its own, and the channel calls it on the socket's.
      return [shared = std::move(shared)](boost::system::error_code failed, std::size_t count) {
        std::move (*shared)(failed, count);
      };
    } else {
      auto executor = boost::asio::get_associated_executor(*shared, get_executor());
      return [executor = std::move(executor), shared](boost::system::error_code failed,
                                                      std::size_t count) {
        boost::asio::dispatch(executor,
                              [shared, failed, count] { std::move (*shared)(failed, count); });
      };
    }
  }
  void read_put_back(boost::asio::mutable_buffer room, Handler handler);
  void read_encrypted(boost::asio::mutable_buffer room, Handler handler);
  void write_encrypted(const std::vector<boost::asio::const_buffer>& bytes, Handler handler);

  std::shared_ptr<tls::Channel> channel_;
  Socket socket_;  ///< if there is no channel
  std::string put_back_;
};

/// What a connection's error means, also where it is one of encryption.
[[nodiscard]] std::string describe(const boost::system::error_code& failed);

}  // namespace raftkit
