#include <cerrno>
#include <sys/socket.h>
#include <system_error>

#include "transport/loopback/socket_pair.hpp"

namespace raftkit::transport {

Result<std::array<int, 2>> open_socket_pair() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Error(Errc::peer_unreachable, std::system_category().message(errno));
  return ends;
}

}  // namespace raftkit::transport
