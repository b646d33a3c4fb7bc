#include "http/client_address.hpp"

#include <sys/socket.h>

namespace kvstore {

std::string client_address(const raftkit::Stream& stream) {
  namespace ip = boost::asio::ip;
  boost::system::error_code gone;
  const auto local = stream.lowest_layer().local_endpoint(gone);
  // Asio refuses the address of a Unix domain socket if it is longer than an IP address.
  if (gone || local.data()->sa_family == AF_UNIX) return "unix";
  const ip::address address = stream.lowest_layer().remote_endpoint(gone).address();
  if (gone) return "unknown";
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    return ip::make_address_v4(ip::v4_mapped, address.to_v6()).to_string();
  return address.to_string();
}

}  // namespace kvstore
