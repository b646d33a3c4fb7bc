// Accepts a limited number of connections, none of which can hold up another.
#pragma once

#include <array>
#include <deque>
#include <stop_token>

#include "raftkit/stream.hpp"

#include "transport/asio.hpp"

namespace raftkit::control {

/// It closes when its client takes too long to ask or to read. Owner: the control thread.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  /// Returns whether it wants more bytes.
  using Reader = std::function<bool(Connection&, std::string_view)>;

  explicit Connection(Stream stream) : stream_(std::move(stream)) {}

  void start(Reader reader);
  /// Lifts the time limit until finish(). `work` is stopped when the connection closes.
  void await(std::stop_source work);
  void send(std::string bytes);
  /// Drops `bytes` while the client has not read the earlier ones.
  void offer(std::string bytes);
  /// Sends `bytes`, and closes the connection.
  void finish(std::string bytes);
  void close();

  [[nodiscard]] bool has_work() const { return work_.stop_possible(); }

 private:
  void limit_time();
  void read();
  void write();

  Stream stream_;
  boost::asio::steady_timer timer_{stream_.get_executor()};
  Reader reader_;
  std::array<char, 16'384> buffer_ = {};
  std::deque<std::string> unsent_;
  bool is_finished_ = false;
  std::stop_source work_{std::nostopstate};
};

/// Gives each new connection to a function. Owner: the executor's thread.
class Acceptor {
 public:
  /// The socket of `acceptor` may also be a Unix socket.
  Acceptor(transport::tcp::acceptor acceptor, std::function<void(Stream::Socket)> admit);

 private:
  void await_client();

  transport::tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_{acceptor_.get_executor()};
  std::function<void(Stream::Socket)> admit_;
};

/// At its limit, a new connection closes the oldest one without work. Owner: the control thread.
class Listener {
 public:
  /// It may return null to refuse the client.
  using Open = std::function<std::shared_ptr<Connection>(Stream::Socket)>;

  /// The socket of `acceptor` may also be a Unix socket.
  Listener(transport::tcp::acceptor acceptor, Open open);

 private:
  void admit(Stream::Socket socket);

  Open open_;
  std::vector<std::weak_ptr<Connection>> connections_;
  Acceptor acceptor_;
};

}  // namespace raftkit::control
