// The file of a Unix domain socket that clients connect to.
#pragma once

#include <memory>
#include <string>
#include <sys/types.h>
#include <utility>

#include <boost/asio/ip/tcp.hpp>

#include "raftkit/result.hpp"

namespace kvstore {

/// Owns the file, and removes it when destroyed. Owner: the thread of its listener.
class SocketFile {
 public:
  /// Makes `acceptor` listen at `path`. Its connections have the type of TCP sockets, which read
  /// and write alike, but no endpoints. A socket that a killed process has left is replaced; any
  /// other file is not. Errors: address_unavailable, with the reason and the remedy.
  [[nodiscard]] static raftkit::Result<std::unique_ptr<SocketFile>> listen(
      const std::string& path, boost::asio::ip::tcp::acceptor& acceptor);

  /// `path` must exist.
  explicit SocketFile(std::string path);
  SocketFile(const SocketFile&) = delete;
  SocketFile& operator=(const SocketFile&) = delete;
  SocketFile(SocketFile&&) = delete;
  SocketFile& operator=(SocketFile&&) = delete;
  ~SocketFile();

 private:
  std::string path_;
  ino_t inode_;  ///< tells this file from one that another process has put in its place
};

}  // namespace kvstore
