// On Linux the socket is abstract, because a socket file would make many ways to copy the directory
// fail. Such a socket has no permissions, so each side checks the other's user.
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/local_socket.hpp"

namespace raftkit::control {

#if defined(__linux__) && !defined(RAFTKIT_POSIX)

/// The member keeps its lock file open, so no other file has that inode.
std::string socket_name(const std::string& /*directory*/, const struct stat& lock) {
  return '\0' + ("raftkit/" + std::to_string(lock.st_dev) + "/" + std::to_string(lock.st_ino));
}

int open_local() {
  return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
}

OtherSide other_side(int descriptor) {
  ucred other{0, static_cast<uid_t>(-1), 0};
  socklen_t size = sizeof other;
  (void)::getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &other, &size);
  return {other.uid,
          "user " + std::to_string(other.uid) + ", process " + std::to_string(other.pid)};
}

#else

std::string socket_name(const std::string& directory, const struct stat& /*lock*/) {
  return directory + "/member/control";
}

int open_local() {
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM, 0);
  if (descriptor >= 0) (void)::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  return descriptor;
}

/// The permissions of the socket file have kept other users out.
OtherSide other_side(int /*descriptor*/) {
  return {::geteuid(), "a local process"};
}

#endif

}  // namespace raftkit::control
