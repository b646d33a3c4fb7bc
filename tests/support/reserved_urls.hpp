// Peer URLs on loopback ports that no other test can take.
#pragma once

#include <cstddef>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace raftkit::test {

/// Keeps a socket bound to each port without listening. The system then gives the port to no other
/// process, a member can still listen on it, and connections to a stopped member are refused.
class ReservedUrls {
 public:
  explicit ReservedUrls(std::size_t count) {
    using boost::asio::ip::tcp;
    for (std::size_t i = 0; i < count; ++i) {
      tcp::socket& socket = sockets_.emplace_back(context_, tcp::v4());
      socket.set_option(tcp::socket::reuse_address(true));
      socket.bind({boost::asio::ip::address_v4::loopback(), 0});
      urls_.push_back("http://127.0.0.1:" + std::to_string(socket.local_endpoint().port()));
    }
  }

  [[nodiscard]] const std::vector<std::string>& urls() const { return urls_; }

 private:
  boost::asio::io_context context_;
  std::vector<boost::asio::ip::tcp::socket> sockets_;
  std::vector<std::string> urls_;
};

}  // namespace raftkit::test
