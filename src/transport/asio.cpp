#include "transport/asio.hpp"

#include <boost/asio/ip/v6_only.hpp>

namespace raftkit::transport {

namespace {

error_code listen_at(tcp::acceptor& acceptor, const tcp::endpoint& endpoint) {
  error_code failed = open_socket(acceptor, endpoint.protocol());
  // A restarted process must not wait for its old connections to be forgotten.
  if (!failed) acceptor.set_option(tcp::acceptor::reuse_address(true), failed);
  if (!failed && endpoint.address().is_v6())
    acceptor.set_option(asio::ip::v6_only(!endpoint.address().is_unspecified()), failed);
  if (!failed) acceptor.bind(endpoint, failed);
  if (!failed) acceptor.listen(tcp::acceptor::max_listen_connections, failed);
  if (error_code ignored; failed) acceptor.close(ignored);
  return failed;
}

}  // namespace

error_code open_listener(tcp::acceptor& acceptor, const tcp::endpoint& endpoint) {
  if (!endpoint.address().is_unspecified()) return listen_at(acceptor, endpoint);
  const error_code failed = listen_at(acceptor, {tcp::v6(), endpoint.port()});
  if (!failed || (endpoint.address().is_v6() && failed == asio::error::address_in_use))
    return failed;
  return listen_at(acceptor, {tcp::v4(), endpoint.port()});
}

Clock::time_point next_beat(Clock::duration period) {
  const Clock::time_point now = Clock::now();
  return now + period - now.time_since_epoch() % period;
}

asio::ip::address plain(const asio::ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address;
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
}

std::string remote_name(const tcp::socket& socket) {
  boost::system::error_code ec;
  const auto endpoint = socket.remote_endpoint(ec);
  if (ec) return "?";
  const auto address = plain(endpoint.address());
  const std::string text = address.to_string();
  return (address.is_v6() ? "[" + text + "]" : text) + ":" + std::to_string(endpoint.port());
}

}  // namespace raftkit::transport
