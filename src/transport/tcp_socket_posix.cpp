// The socket calls that differ between systems. transport/asio.hpp declares the functions.
#include <cerrno>
#include <fcntl.h>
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

#if defined(__linux__) && !defined(RAFTKIT_POSIX)
constexpr int kStreamType = SOCK_STREAM | SOCK_CLOEXEC;
#else
// A child that another thread starts before make_private() still inherits the descriptor.
constexpr int kStreamType = SOCK_STREAM;
#endif

}  // namespace

int make_private(int descriptor) {
  if (descriptor < 0) return descriptor;
  (void)::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
#ifdef SO_NOSIGPIPE
  set(descriptor, SOL_SOCKET, SO_NOSIGPIPE, 1);
#endif
  return descriptor;
}

int open_descriptor(const tcp& protocol) {
  return make_private(::socket(protocol.family(), kStreamType, protocol.protocol()));
}

int accept_descriptor(tcp::acceptor& acceptor) {
#if defined(__linux__) && !defined(RAFTKIT_POSIX)
  return ::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
#else
  return make_private(::accept(acceptor.native_handle(), nullptr, nullptr));
#endif
}

Result<std::array<int, 2>> open_socket_pair() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, kStreamType, 0, ends.data()) != 0)
    return Error(Errc::peer_unreachable, std::system_category().message(errno));
  return std::array{make_private(ends[0]), make_private(ends[1])};
}

void tune(tcp::socket& socket, [[maybe_unused]] std::chrono::milliseconds unanswered) {
  const int descriptor = socket.native_handle();
  set(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
  set(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
#if (defined(__linux__) && !defined(RAFTKIT_POSIX)) || defined(__APPLE__)
  // When nothing is unacknowledged only probes can tell that the other side is gone.
  constexpr int idle_seconds = 5;
  constexpr int interval_seconds = 2;
  constexpr int probes = 3;
  constexpr int unsent_bytes = 128 * 1024;  // With more, the socket stops being writable.
#ifdef __APPLE__
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(unanswered);
  set(descriptor, IPPROTO_TCP, TCP_KEEPALIVE, idle_seconds);
  set(descriptor, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, static_cast<int>(seconds.count()));
#else
  set(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
  set(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(unanswered.count()));
#endif
  set(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, interval_seconds);
  set(descriptor, IPPROTO_TCP, TCP_KEEPCNT, probes);
  set(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, unsent_bytes);
#endif
}

}  // namespace raftkit::transport
