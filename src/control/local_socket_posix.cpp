// Asks the kernel who is at the other end of the socket, and what this program is called.
#include <cerrno>
#include <csignal>
#include <sys/socket.h>
#include <unistd.h>

#include "control/local_socket.hpp"

namespace raftkit::control {

OtherSide other_side(int descriptor) {
  ucred other{0, static_cast<uid_t>(-1), 0};
  socklen_t size = sizeof other;
  (void)::getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &other, &size);
  const std::string text =
      "user " + std::to_string(other.uid) + ", process " + std::to_string(other.pid);
  // In a user namespace, all users from outside have this ID. The kernel still tells them apart
  // when it checks the permission for a signal.
  constexpr uid_t unmapped = 65'534;
  if (other.uid != unmapped || ::geteuid() != unmapped ||
      (other.pid > 0 && ::kill(other.pid, 0) == 0))
    return {other.uid, text, other.gid, other.pid};
  return {static_cast<uid_t>(-1), text + ", from outside its user or process namespace"};
}

std::string program_name() {
  return program_invocation_short_name;
}

}  // namespace raftkit::control
