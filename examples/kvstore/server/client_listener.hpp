// One port for gRPC and HTTP/1.1, as etcd's clients expect it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/config.hpp"
#include "raftkit/result.hpp"
#include "raftkit/stream.hpp"

#include "http/timed_stream.hpp"
#include "process/socket_file.hpp"
#include "server/asio.hpp"
#include "server/connection_limiter.hpp"

namespace kvstore {

/// Tells by a connection's first bytes, however slowly they come, whether it is encrypted and
/// whether it speaks HTTP/2; and closes those that say nothing. Owner: the thread that runs `io`,
/// alone.
class ClientListener : public std::enable_shared_from_this<ClientListener> {
 public:
  /// Counts a connection against the limit for as long as it is kept.
  using Place = std::shared_ptr<const void>;
  /// Where connections go. Reading them begins with their first byte.
  struct Handlers {
    /// For HTTP/2. If it is empty, TLS clients that offer both protocols get HTTP/1.1.
    std::function<void(raftkit::Stream, Place)> grpc;
    std::function<void(raftkit::Stream, Place)> http;
    /// If false, the connections never wait for memory, so that probes get through.
    bool counts_memory = true;
  };

  /// `gate` decides who is served; it must outlive the listener.
  ClientListener(boost::asio::io_context& io, ConnectionLimiter& gate, Handlers handlers);

  /// Binds; connections are taken by the system but not answered yet. `option` is where the URL
  /// comes from. Errors: address_unavailable.
  [[nodiscard]] raftkit::Result<void> listen(const raftkit::config::Url& url,
                                             const std::string& option = "listen-client-urls");
  /// After listen(): if `url` has the same address, serves its scheme too, and returns true.
  [[nodiscard]] bool maybe_share(const raftkit::config::Url& url);
  /// Where: the port that the system chose, if the URL's was 0.
  [[nodiscard]] tcp::endpoint endpoint() const;
  /// From now on connections are answered. `tls` is for a URL with https or unixs.
  void start(std::shared_ptr<raftkit::Tls> tls = nullptr);
  /// Closes the port, and removes the file of a Unix domain socket.
  void stop();

 private:
  struct Greeting;
  using TimedStreamPtr = std::shared_ptr<TimedStream>;

  void accept();
  void admit(tcp::socket socket);
  void later(std::function<void()> then);
  void greet(tcp::socket socket, Place place);
  void await_first_byte(const TimedStreamPtr& stream);
  void encrypt(tcp::socket socket, Place place);
  [[nodiscard]] std::string name_of_client(const boost::asio::ip::tcp::socket& socket) const;
  void read_greeting(const std::shared_ptr<Greeting>& greeting);
  void dispatch(const std::shared_ptr<Greeting>& greeting);

  boost::asio::io_context& io_;
  tcp::acceptor acceptor_;
  boost::asio::steady_timer retry_;
  ConnectionLimiter& gate_;
  Handlers handlers_;
  std::optional<raftkit::config::Url> url_;
  std::unique_ptr<SocketFile> socket_file_;
  bool serves_plain_ = false;
  bool serves_tls_ = false;
  std::shared_ptr<raftkit::Tls> tls_;
};

}  // namespace kvstore
