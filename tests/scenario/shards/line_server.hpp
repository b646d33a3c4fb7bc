// A TCP server for a protocol in which each request and each reply is one line of words.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>

#include "map.hpp"

namespace shards {

using Reply = std::function<void(const std::string& line)>;
using Handler = std::function<void(const Words& request, const Reply& reply)>;

/// It serves one request at a time, and ends with the connection. Owner: the main thread.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(boost::asio::ip::tcp::socket socket, Handler handler)
      : socket_(std::move(socket)), handler_(std::move(handler)) {}

  void read() {
    boost::asio::async_read_until(
        socket_,
        boost::asio::dynamic_buffer(input_, kMaxLineBytes),
        '\n',
        [this, self = shared_from_this()](raftkit::error_code failed, std::size_t size) {
          if (failed) return;
          const Words request = split({input_.data(), size}, " \r\n");
          input_.erase(0, size);
          handler_(request, [self](const std::string& line) { self->write(line); });
        });
  }

 private:
  static constexpr std::size_t kMaxLineBytes = 65'536;

  void write(const std::string& line) {
    output_ = line + '\n';
    boost::asio::async_write(socket_,
                             boost::asio::buffer(output_),
                             [self = shared_from_this()](raftkit::error_code failed, std::size_t) {
                               if (!failed) self->read();
                             });
  }

  boost::asio::ip::tcp::socket socket_;
  Handler handler_;
  std::string input_;
  std::string output_;
};

/// Accepts connections until `port` is closed.
inline void serve(boost::asio::ip::tcp::acceptor& port, const Handler& handler) {
  port.async_accept(
      [&port, handler](raftkit::error_code failed, boost::asio::ip::tcp::socket socket) {
        if (!failed) std::make_shared<Connection>(std::move(socket), handler)->read();
        if (port.is_open()) serve(port, handler);
      });
}

}  // namespace shards
