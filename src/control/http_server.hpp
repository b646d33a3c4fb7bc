// The HTTP/1.1 server of the status port and of the client port.
#pragma once

#include <chrono>
#include <list>
#include <map>
#include <memory>
#include <span>

#include "raftkit/config_url.hpp"
#include "raftkit/stream.hpp"

#include "control/listener.hpp"
#include "runtime/memory_shares.hpp"
#include "transport/http/http.hpp"

namespace raftkit::control {

/// No client can hold up another. Each has half a minute to ask, and as long to read the response.
/// The address with the most connections loses one when another needs it, and no address gets more
/// than half of the memory. Owner: the executor's thread, which must have ended before this is
/// destroyed.
class HttpServer {
 public:
  struct Caller {
    std::string address;
    std::string certificate_name = {};
    bool is_encrypted = false;
    /// Counts more bytes for this request, for as long as a copy of the function exists. It returns
    /// false if the address has used up its share. Any thread may call it.
    std::function<bool(std::size_t)> hold = {};
  };
  /// Any thread may call it, once. The function that it gets runs on the server's thread.
  using Respond = std::function<void(std::function<transport::HttpResponse()>)>;
  using Serve = std::function<void(const transport::HttpRequest&, const Caller&, Respond)>;

  struct Limits {
    std::size_t connections = 0;
    std::size_t body_bytes = 0;
    std::size_t held_bytes = 0;  ///< of all requests and responses
    bool keeps_alive = false;
  };

  HttpServer(const boost::asio::any_io_executor& executor,
             Limits limits,
             Serve serve,
             std::shared_ptr<LogSink> log);

  /// Binds the addresses. Clients wait until start(). Errors: address_unavailable.
  [[nodiscard]] Result<void> listen(std::vector<config::Url> urls, std::string_view option);
  /// `tls` is for the https URLs.
  void start(std::shared_ptr<Tls> tls);

 private:
  class Client;
  using Clock = std::chrono::steady_clock;
  using Clients = std::list<std::shared_ptr<Client>>;  // in the order of their last requests

  void admit(Stream::Socket socket, bool is_encrypted);
  [[nodiscard]] bool make_room_for(const std::string& address);
  void close_late_clients();
  void warn_of_handshake(const std::string& address, const Error& why);

  const Limits limits_;
  const Serve serve_;
  const std::shared_ptr<LogSink> log_;
  const std::shared_ptr<runtime::MemoryShares> memory_;
  std::shared_ptr<Tls> tls_;
  std::vector<std::pair<transport::tcp::acceptor, bool>> bound_;  // until start()
  std::list<Acceptor> acceptors_;
  std::map<std::string, Clients> clients_;  // by address
  std::size_t count_ = 0;
  boost::asio::steady_timer sweep_;
  bool is_sweeping_ = false;
  Clock::time_point next_warning_;
};

/// Returns a response with a line of text, which no browser takes for anything else.
[[nodiscard]] transport::HttpResponse text_response(unsigned status, std::string text);

}  // namespace raftkit::control
