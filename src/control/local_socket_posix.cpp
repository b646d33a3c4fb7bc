// On Linux the socket is abstract, because a socket file would make many ways to copy the directory
// fail. Such a socket has no permissions, so each side checks the other's user.
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <sys/socket.h>
#include <sys/un.h>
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
    return {other.uid, text, other.gid, other.pid};
  return {static_cast<uid_t>(-1), text + ", from outside its user or process namespace"};
}

std::string program_name() {
  return program_invocation_short_name;
}

#else

std::string socket_name(const std::string& directory, [[maybe_unused]] const struct stat& lock) {
#ifdef __APPLE__
  // A socket's path has at most 103 bytes there, and temporary directories have long ones.
  std::error_code failed;
  const std::string whole = std::filesystem::canonical(directory, failed) / "member/control";
  if (failed || whole.size() < sizeof(sockaddr_un::sun_path))
    return failed ? directory + "/member/control" : whole;
  return "/tmp/raftkit-" + std::to_string(lock.st_dev) + "-" + std::to_string(lock.st_ino);
#else
  return directory + "/member/control";
#endif
}

int open_local() {
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM, 0);
  if (descriptor >= 0) (void)::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  return descriptor;
}

#ifdef __APPLE__

OtherSide other_side(int descriptor) {
  auto user = static_cast<uid_t>(-1);
  gid_t group = 0;
  (void)::getpeereid(descriptor, &user, &group);
  return {user, "user " + std::to_string(user), group};
}

std::string program_name() {
  return ::getprogname();
}

#else

/// The permissions of the socket file have kept other users out.
OtherSide other_side(int /*descriptor*/) {
  return {::geteuid(), "a local process"};
}

std::string program_name() {
  return {};
}

#endif

#endif

}  // namespace raftkit::control
