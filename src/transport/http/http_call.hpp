// The client side of every connection: it connects, sends a request and reads the response.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/stream.hpp"
#include "raftkit/transport.hpp"

#include "transport/asio.hpp"
#include "transport/http/connect_race.hpp"
#include "transport/http/http.hpp"
#include "transport/http/resolver.hpp"
#include "transport/socket_inbox.hpp"
#include "transport/url.hpp"

namespace raftkit::transport {

/// A connection on which a question was answered.
struct HttpExchange {
  Stream stream;
  HttpResponse response;
  std::vector<std::byte> rest;  ///< came behind the answer
};

/// One call. Callbacks run on the executor, never from inside start() or cancel(), and not after
/// cancel(). Owner: the executor.
class HttpCall : public std::enable_shared_from_this<HttpCall> {
 public:
  struct Callbacks {
    std::function<void()> opened;  ///< connected; may be empty
    std::function<void(HttpExchange)> answered;
    /// Nobody listens there (refused), or it did not work out for another reason (disconnected).
    std::function<void(PeerState, Error)> failed;
  };

  /// `tls` encrypts it if the URL says so.
  HttpCall(const asio::any_io_executor& executor,
           Url url,
           std::chrono::milliseconds unanswered,
           std::shared_ptr<Tls> tls,
           std::shared_ptr<Tunnel> tunnel = nullptr);

  /// Fails with timed_out after `timeout`, if there is one. `resolver` is not used after this call.
  void start(Resolver& resolver,
             const HttpRequest& request,
             Callbacks callbacks,
             std::optional<std::chrono::milliseconds> timeout = std::nullopt);
  void cancel();

  /// Makes start() use the connection of an earlier call.
  void reuse(Stream stream) {
    stream_ = std::move(stream);
    is_reused_ = true;
  }
  void allow_response_of(std::size_t bytes) { reader_ = HttpResponseReader(bytes); }
  /// Returns whether the other side may have got a part of the request.
  [[nodiscard]] bool has_sent() const { return has_sent_; }

 private:
  void resolve(Resolver& resolver);
  void connect(const Addresses& addresses);
  [[nodiscard]] SocketInbox::Handler on_connected();
  void encrypt();
  void write_request();
  void read_response();
  void on_bytes(std::size_t count);
  void on_eof();
  void answer(HttpResponse response);
  void fail(const boost::system::error_code& ec);
  void fail(PeerState state, Error error);

  Url url_;
  std::chrono::milliseconds unanswered_;
  Resolver::Query query_;
  std::shared_ptr<ConnectRace> race_;
  std::shared_ptr<Tls> tls_;
  std::shared_ptr<Tunnel> tunnel_;
  std::optional<SocketInbox> dialled_;
  Stream stream_;
  asio::steady_timer timer_;
  std::string request_;
  HttpResponseReader reader_;
  std::vector<std::byte> buffer_ = std::vector<std::byte>(4096);
  bool is_reused_ = false;
  bool has_sent_ = false;
  std::optional<Callbacks> callbacks_;  ///< empty: over
};

}  // namespace raftkit::transport
