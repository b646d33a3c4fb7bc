#include "process/socket_file.hpp"

#include <cerrno>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <boost/asio/local/stream_protocol.hpp>

#include "platform/unix_socket.hpp"

namespace kvstore {

namespace {

using LocalProtocol = boost::asio::local::stream_protocol;

constexpr std::size_t kMaxSocketPathBytes = sizeof(sockaddr_un::sun_path) - 1;

raftkit::Error socket_unavailable(const std::string& why) {
  return {raftkit::Errc::address_unavailable, why};
}

ino_t inode_at(const std::string& path) {
  struct stat found{};
  return ::lstat(path.c_str(), &found) == 0 ? found.st_ino : 0;
}

raftkit::Result<void> remove_stale_socket(const LocalProtocol::endpoint& endpoint) {
  const std::string path = endpoint.path();
  struct stat found{};
  if (::lstat(path.c_str(), &found) != 0) return {};
  if (!S_ISSOCK(found.st_mode))
    return socket_unavailable("the path exists and is not a socket; choose another path");
  const int error =
      platform::probe_unix_socket(*endpoint.data(), static_cast<socklen_t>(endpoint.size()));
  if (error == 0)
    return socket_unavailable("another process listens there ('ss -xlp' shows which)");
  if (error == ECONNREFUSED && ::unlink(path.c_str()) == 0) return {};
  return socket_unavailable("the existing socket file cannot be replaced; remove it");
}

}  // namespace

raftkit::Result<std::unique_ptr<SocketFile>> SocketFile::listen(
    const std::string& path, boost::asio::ip::tcp::acceptor& acceptor) {
  if (path.size() > kMaxSocketPathBytes)
    return socket_unavailable("the path of a socket can have at most " +
                              std::to_string(kMaxSocketPathBytes) + " bytes: choose a shorter one");
  const LocalProtocol::endpoint endpoint(path);
  if (auto removed = remove_stale_socket(endpoint); !removed) return removed.error();
  LocalProtocol::acceptor local(acceptor.get_executor());
  boost::system::error_code failed;
  local.open(endpoint.protocol(), failed);
  if (!failed) local.bind(endpoint, failed);
  if (failed)
    return socket_unavailable(
        failed.message() + ": the socket's directory must exist and be writable for this process");
  auto file = std::make_unique<SocketFile>(path);
  local.listen(LocalProtocol::acceptor::max_listen_connections, failed);
  if (!failed) acceptor.assign(boost::asio::ip::tcp::v4(), local.release(), failed);
  if (failed) return socket_unavailable(failed.message());
  return file;
}

SocketFile::SocketFile(std::string path) : path_(std::move(path)), inode_(inode_at(path_)) {}

SocketFile::~SocketFile() {
  if (inode_at(path_) == inode_) ::unlink(path_.c_str());
}

}  // namespace kvstore
