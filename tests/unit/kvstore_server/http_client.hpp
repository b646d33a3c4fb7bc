// A raw HTTP/1.1 client, which shows every byte of a response.
#pragma once

#include <string>

#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "server/http.hpp"

namespace kvstore::test {

/// A connection to `site`. The client sends no more than it is told to, and reads until the end.
class HttpClientConnection {
 public:
  HttpClientConnection(boost::asio::io_context& io, const HttpSite& site) : socket_(io) {
    tcp::acceptor acceptor(io, tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
    socket_.connect(acceptor.local_endpoint());
    serve_http(acceptor.accept(), site);
  }

  void send(const std::string& request) {
    boost::asio::async_write(
        socket_, boost::asio::buffer(sent_ = request), [](auto /*failed*/, auto /*count*/) {});
  }
  /// Sends the connection's last request.
  void send_last(const std::string& request) {
    boost::asio::async_write(
        socket_, boost::asio::buffer(sent_ = request), [this](auto failed, auto /*count*/) {
          if (!failed) socket_.shutdown(tcp::socket::shutdown_send, failed);
        });
  }
  /// Reads until the server closes its side. Then closes the client's side, which the server waits
  /// for.
  void read() {
    boost::asio::async_read(socket_,
                            boost::asio::dynamic_buffer(answer),
                            [this](auto /*failed*/, auto /*count*/) { close(); });
  }
  void close() { socket_.close(); }

  std::string answer;

 private:
  tcp::socket socket_;
  std::string sent_;
};

}  // namespace kvstore::test
