#include "transport/asio.hpp"

#include <sys/socket.h>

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
#ifdef __linux__
  set(socket, IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveIdleSeconds);
  set(socket, IPPROTO_TCP, TCP_KEEPINTVL, kKeepAliveIntervalSeconds);
  set(socket, IPPROTO_TCP, TCP_KEEPCNT, kKeepAliveProbes);
  set(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(unanswered.count()));
  set(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kKernelQueueBytes);
#else
  (void)unanswered;
#endif
}

std::optional<std::chrono::microseconds> kernel_round_trip([[maybe_unused]] tcp::socket& socket) {
#ifdef __linux__
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) == 0)
    return std::chrono::microseconds{info.tcpi_rtt};
#endif
  return std::nullopt;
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
