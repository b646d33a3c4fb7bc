// The socket calls that Asio lacks. transport/asio.hpp declares the functions.
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <system_error>

#include "transport/asio.hpp"

namespace raftkit::transport {

namespace {

void set(int descriptor, int level, int name, int value) {
  (void)::setsockopt(descriptor, level, name, &value, sizeof value);
}

constexpr int kStreamType = SOCK_STREAM | SOCK_CLOEXEC;

}  // namespace

int open_descriptor(const tcp& protocol) {
  return ::socket(protocol.family(), kStreamType, protocol.protocol());
}

int accept_descriptor(tcp::acceptor& acceptor) {
  return ::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
}

Result<std::array<int, 2>> open_socket_pair() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, kStreamType, 0, ends.data()) != 0)
    return Error(Errc::peer_unreachable, std::system_category().message(errno));
  return ends;
}

void tune(tcp::socket& socket, std::chrono::milliseconds unanswered) {
  const int descriptor = socket.native_handle();
  set(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
  set(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
  // When nothing is unacknowledged only probes can tell that the other side is gone.
  constexpr int idle_seconds = 5;
  constexpr int interval_seconds = 2;
  constexpr int probes = 3;
  constexpr int unsent_bytes = 128 * 1024;  // With more, the socket stops being writable.
  set(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
  set(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(unanswered.count()));
  set(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, interval_seconds);
  set(descriptor, IPPROTO_TCP, TCP_KEEPCNT, probes);
  set(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, unsent_bytes);
}

}  // namespace raftkit::transport
