#include "assembly/listen_probe.hpp"

#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "raftkit/program.hpp"

#include "transport/asio.hpp"

namespace raftkit::assembly {

using boost::asio::ip::tcp;

Result<void> probe_listen_urls(std::span<const std::string> urls) {
  boost::asio::io_context io;
  for (const std::string& text : urls) {
    const auto url = config::Url::parse(text);
    if (!url) return url.error();
    if (auto free = listen(io.get_executor(), *url, ""); !free) return std::move(free).error();
  }
  return {};
}

bool is_own_address(const std::string& host) {
  error_code failed;
  const auto address = boost::asio::ip::make_address(host, failed);
  if (failed) return false;
  boost::asio::io_context io;
  tcp::socket socket(io);
  failed = transport::open_socket(socket, tcp::endpoint(address, 0).protocol());
  if (!failed) socket.bind({address, 0}, failed);
  return !failed;
}

std::vector<std::string> addresses_of_host(const std::string& host) {
  boost::asio::io_context io;
  error_code unknown;
  std::vector<std::string> addresses;
  for (const auto& entry : tcp::resolver(io).resolve(host, "0", unknown))
    addresses.push_back(entry.endpoint().address().to_string());
  return addresses;
}

}  // namespace raftkit::assembly
