// Linux's TCP socket options for peer connections. transport/asio.hpp declares the functions.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "transport/asio.hpp"

namespace raftkit::transport {

namespace {

/// How many unsent bytes the kernel takes before a socket stops being writable.
constexpr int kKernelQueueBytes = 128 * 1024;

// When nothing is unacknowledged only probes can tell that the other side is gone.
constexpr int kKeepAliveIdleSeconds = 5;
constexpr int kKeepAliveIntervalSeconds = 2;
constexpr int kKeepAliveProbes = 3;

void set(tcp::socket& socket, int level, int name, int value) {
  (void)::setsockopt(socket.native_handle(), level, name, &value, sizeof value);
}

}  // namespace

void tune(tcp::socket& socket, std::chrono::milliseconds unanswered) {
  set(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  set(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set(socket, IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveIdleSeconds);
  set(socket, IPPROTO_TCP, TCP_KEEPINTVL, kKeepAliveIntervalSeconds);
  set(socket, IPPROTO_TCP, TCP_KEEPCNT, kKeepAliveProbes);
  set(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(unanswered.count()));
  set(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kKernelQueueBytes);
}

std::optional<std::chrono::microseconds> kernel_round_trip(tcp::socket& socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) == 0)
    return std::chrono::microseconds{info.tcpi_rtt};
  return std::nullopt;
}

}  // namespace raftkit::transport
