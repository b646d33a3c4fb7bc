// On Linux the socket is abstract, because a socket file would make many ways to copy the directory
// fail. Such a socket has no permissions, so each side checks the other's user.
#include <cerrno>
#include <csignal>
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
  const std::string text =
      "user " + std::to_string(other.uid) + ", process " + std::to_string(other.pid);
  // In a user namespace, all users from outside have this ID. The kernel still tells them apart
  // when it checks the permission for a signal.
  constexpr uid_t unmapped = 65'534;
  if (other.uid != unmapped || ::geteuid() != unmapped ||
      (other.pid > 0 && ::kill(other.pid, 0) == 0))
    return {other.uid, text};
  return {static_cast<uid_t>(-1), text + ", from outside its user or process namespace"};
}

std::string program_name() {
  return program_invocation_short_name;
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

std::string program_name() {
  return {};
}

#endif

}  // namespace raftkit::control
