// The parts of Asio that the TCP transport is made of, and what all its connections have in common.
#pragma once

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <optional>
#include <unistd.h>
#include <utility>  // before Asio: Boost 1.74 forgets it

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/result.hpp"

namespace raftkit::transport {

namespace asio = boost::asio;
using asio::ip::tcp;
using Clock = std::chrono::steady_clock;

// The sockets that Asio opens or accepts survive exec, so that a child process would keep the peer
// port. These two return a descriptor that does not, or -1 with errno.
[[nodiscard]] int open_descriptor(const tcp& protocol);
[[nodiscard]] int accept_descriptor(tcp::acceptor& acceptor);
/// Returns two connected descriptors, which the caller must close. Errors: peer_unreachable.
[[nodiscard]] Result<std::array<int, 2>> open_socket_pair();

/// Gives `socket` the result of one of the functions above.
template <class Socket>
[[nodiscard]] error_code adopt(Socket& socket, const tcp& protocol, int descriptor) {
  error_code failed;
  if (descriptor < 0) return {errno, boost::system::system_category()};
  socket.assign(protocol, descriptor, failed);
  if (failed) ::close(descriptor);
  return failed;
}

/// Use this instead of the open() of a socket or an acceptor.
template <class Socket>
[[nodiscard]] error_code open_socket(Socket& socket, const tcp& protocol) {
  return adopt(socket, protocol, open_descriptor(protocol));
}

/// Makes `acceptor` listen. As in etcd, both 0.0.0.0 and [::] stand for all addresses of both IP
/// families. They fall back to IPv4 on a system without IPv6. So does 0.0.0.0 if an address of IPv6
/// has the port already.
[[nodiscard]] error_code open_listener(tcp::acceptor& acceptor, const tcp::endpoint& endpoint);
/// Returns whether a listener must be opened before those on 0.0.0.0, for that last fallback.
[[nodiscard]] inline bool opens_early(std::string_view host) {
  return host != "0.0.0.0";
}

/// Sets what every connection to or from a peer needs: no delay for small messages, an early end
/// when the other side has vanished (`unanswered`: bytes that nobody acknowledges for so long), and
/// a short queue in the kernel, because what is in there cannot be overtaken any more. Best effort.
void tune(tcp::socket& socket, std::chrono::milliseconds unanswered);

/// The next multiple of `period` on the clock: timers that are set to it wake the process together.
[[nodiscard]] Clock::time_point next_beat(Clock::duration period);

/// An address of IPv4 as such: a socket that listens on [::] tells it as ::ffff:10.0.0.1.
[[nodiscard]] asio::ip::address plain(const asio::ip::address& address);

/// "10.0.0.1:2380", or "?" if the connection is gone already.
[[nodiscard]] std::string remote_name(const tcp::socket& socket);

}  // namespace raftkit::transport
