// A TCP stream with optional TLS, for the peer transport and the application's own ports.
//
// Tier: expert.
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

#include "raftkit/detail/asio_check.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tls_options.hpp"

namespace raftkit {

namespace tls {
class Channel;
}

/// A TLS context: the certificates and settings of one listening port, or of all outgoing
/// connections. Owner: the thread or strand of its connections.
class Tls {
 public:
  /// Reads the files that `options` names, and makes a TLS context.
  ///
  /// Errors:
  /// - invalid_option: The message names the file or value, and says why it cannot be used.
  [[nodiscard]] static Result<std::shared_ptr<Tls>> open(const TlsOptions& options,
                                                         std::shared_ptr<LogSink> log);

  Tls() = default;
  virtual ~Tls() = default;
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;
  Tls(Tls&&) = delete;
  Tls& operator=(Tls&&) = delete;

  /// Wraps an incoming connection for a Stream. It is not encrypted until Stream::async_handshake()
  /// has succeeded.
  [[nodiscard]] virtual std::shared_ptr<tls::Channel> accepted(
      boost::asio::ip::tcp::socket socket) = 0;
  /// Wraps an outgoing connection to `host`, a name or an IP address, for a Stream. It is not
  /// encrypted until Stream::async_handshake() has succeeded.
  [[nodiscard]] virtual std::shared_ptr<tls::Channel> opened(boost::asio::ip::tcp::socket socket,
                                                             const std::string& host) = 0;

  /// Starts to check the files every few seconds and to warn of expiring certificates, even while
  /// there are no new connections. `executor` must be the owner's. It has outstanding work until
  /// stop_checks() is called or this object is destroyed.
  virtual void start_checks(const boost::asio::any_io_executor& /*executor*/) {}
  /// Ends the periodic checks that start_checks() began.
  virtual void stop_checks() {}
};

/// A plain or TLS connection that models Asio's AsyncReadStream and AsyncWriteStream. It must
/// outlive its pending operations. Owner: the thread or strand of its executor.
class Stream {
 public:
  /// The type of the underlying TCP socket.
  using Socket = boost::asio::ip::tcp::socket;
  /// The type of the stream's executor, as Asio requires it.
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name
  using executor_type = boost::asio::any_io_executor;
  /// The type that lowest_layer() returns, as Asio requires it.
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name
  using lowest_layer_type = Socket;

  /// Makes a stream without TLS.
  Stream(Socket socket) : socket_(std::move(socket)) {}  // NOLINT(google-explicit-constructor)
  /// Makes a TLS stream from the result of Tls::accepted() or Tls::opened().
  explicit Stream(std::shared_ptr<tls::Channel> channel);

  /// Returns the executor of the socket.
  [[nodiscard]] executor_type get_executor() { return lowest_layer().get_executor(); }
  /// Returns the underlying TCP socket.
  [[nodiscard]] Socket& lowest_layer();
  /// Returns the underlying TCP socket.
  [[nodiscard]] const Socket& lowest_layer() const;
  /// Returns whether the stream uses TLS.
  [[nodiscard]] bool is_encrypted() const { return channel_ != nullptr; }
  /// Returns the TLS connection, or null if the stream does not use TLS.
  [[nodiscard]] const std::shared_ptr<tls::Channel>& channel() const { return channel_; }

  /// Makes ALPN choose h2 for a client that offers both h2 and http/1.1. By default such a client
  /// gets http/1.1. Call it before the handshake of an accepted connection.
  void prefer_http2();
  /// Performs the TLS handshake, which must be the first operation on a TLS stream. Do not call it
  /// on a stream without TLS.
  ///
  /// Errors:
  /// - peer_unreachable: the connection was closed.
  /// - malformed: the other side does not speak TLS, or one side rejected the other. The message
  ///   says why.
  void async_handshake(std::function<void(Result<void>)> done);
  /// Returns the protocol that ALPN negotiated: "h2", "http/1.1" or an empty string.
  [[nodiscard]] std::string_view protocol() const;
  /// Returns whether the other side has presented a certificate.
  [[nodiscard]] bool has_certificate() const;
  /// Returns whether the other side has presented a certificate that is valid for `host`, or that
  /// names no host at all.
  [[nodiscard]] bool is_certified_for(const std::string& host) const;
  /// Returns the common name (CN) of the other side's certificate in UTF-8, or an empty string. The
  /// name proves nothing unless the TlsOptions make this side verify certificates.
  [[nodiscard]] std::string certificate_name() const;

  /// Reads some bytes into `buffers`, and completes with void(error_code, std::size_t), which gives
  /// their number.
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
  /// Writes some bytes of `buffers`, and completes with void(error_code, std::size_t), which gives
  /// their number.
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

  /// Makes the next reads return `bytes` first, so that a listener can read the start of a
  /// connection and then pass the connection on. watch() ignores these bytes.
  void put_back(std::string_view bytes) { put_back_.insert(0, bytes); }

  /// Calls `done` when the stream is readable or closed. The caller must not read until then, or
  /// until it calls unwatch(). After unwatch(), `done` is not called.
  void watch(std::function<void()> done);
  /// Cancels watch(). On a stream without TLS, it also cancels the socket's other pending
  /// operations.
  void unwatch();
  /// After watch() has completed, returns whether the other side has closed the connection.
  [[nodiscard]] bool has_ended() const;

  /// Shuts down the sending direction. The stream can still be read.
  void end();
  /// Closes the socket at once, without a TLS shutdown.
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
  /// Wraps an Asio handler, which is move-only and may have its own executor, in a std::function.
  template <class Any>
  Handler kept(Any handler) {
    auto shared = std::make_shared<Any>(std::move(handler));
    if constexpr (std::is_same_v<boost::asio::associated_executor_t<Any>,
                                 boost::asio::system_executor>) {
      // The handler has no executor of its own, and the channel calls it on the socket's.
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

/// Returns a readable message for a connection error, including TLS errors.
[[nodiscard]] std::string describe(const boost::system::error_code& failed);

}  // namespace raftkit
