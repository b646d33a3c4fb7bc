// The socket is abstract, because a socket file would make many ways to copy the directory fail.
// Such a socket has no permissions, so each side checks the other's user.
#include "control/local_socket.hpp"

#include <cerrno>
#include <cstddef>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <system_error>
#include <unistd.h>

#include "raftkit/detail/text.hpp"

namespace raftkit::control {

namespace {

struct Address {
  std::string name;
  struct stat lock = {};

  /// `call` is bind or connect.
  template <class Call>
  [[nodiscard]] bool use(Call call, int descriptor) const {
    sockaddr_un address = {};
    address.sun_family = AF_UNIX;
    const std::size_t size = offsetof(sockaddr_un, sun_path) +
                             name.copy(std::data(address.sun_path), sizeof address.sun_path);
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the socket API requires it
    return descriptor >= 0 &&
           call(descriptor, reinterpret_cast<sockaddr*>(&address), static_cast<socklen_t>(size)) ==
               0;
  }
};

Result<Address> address_of(const std::string& directory) {
  struct stat lock = {};
  if (::stat((directory + "/member/lock").c_str(), &lock) != 0) {
    if (errno == EACCES)
      return Error(Errc::io_error,
                   directory + " cannot be read: run as the member's user, or as root");
    return Error(
        Errc::not_found,
        directory + " is not the data directory of a member: name the right one with --data-dir");
  }
  // The member keeps its lock file open, so no other file has that inode.
  return Address{'\0' + format_text("raftkit/{}/{}", lock.st_dev, lock.st_ino), lock};
}

Error give_up(int descriptor, const std::string& why) {
  if (descriptor >= 0) (void)::close(descriptor);
  return {Errc::io_error, why};
}

}  // namespace

Result<int> listen_locally(const std::string& data_directory) {
  const auto address = address_of(data_directory);
  if (!address) return address.error();
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (address->use(::bind, descriptor) && ::listen(descriptor, SOMAXCONN) == 0) return descriptor;
  return give_up(descriptor, std::generic_category().message(errno));
}

Result<int> connect_locally(const std::string& data_directory) {
  const auto address = address_of(data_directory);
  if (!address) return address.error();
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const timeval patience{5, 0};  // for a listener that accepts nothing, or reads nothing
  (void)::setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
  if (!address->use(::connect, descriptor)) {
    const std::string cause = std::generic_category().message(errno);
    return give_up(descriptor,
                   "no member answers for " + data_directory + " (" + cause +
                       "). It is stopped or starting, runs in another network namespace, or "
                       "has turned the tool off");
  }
  const OtherSide server = other_side(descriptor);
  if (server.user == ::geteuid() || server.user == 0 || is_member(server, address->lock))
    return descriptor;
  return give_up(descriptor,
                 "the socket belongs to " + server.text + ", which is not seen to hold " +
                     data_directory + "/member/lock: run as the member's user");
}

Result<std::string> identify_caller(int descriptor) {
  const OtherSide caller = other_side(descriptor);
  if (caller.user == ::geteuid() || caller.user == 0) return caller.text;
  return Error(Errc::io_error,
               "the member refuses " + caller.text + ": run as the member's user, or as root");
}

}  // namespace raftkit::control
