#include <cerrno>
#include <unistd.h>

#include "platform/unix_socket.hpp"

namespace kvstore::platform {

int probe_unix_socket(const sockaddr& address, socklen_t size) {
  const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (probe < 0) return errno;
  const int error = ::connect(probe, &address, size) == 0 ? 0 : errno;
  ::close(probe);
  return error == EAGAIN ? 0 : error;  // EAGAIN: the listener's queue is full
}

}  // namespace kvstore::platform
