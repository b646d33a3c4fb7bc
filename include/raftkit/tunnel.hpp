// The interface that lets raftkit's transport run over the application's own connections.
//
// Tier: extend.
#pragma once

#include <functional>
#include <string>

#include "raftkit/error.hpp"

namespace raftkit {

/// Supplies the connections of the TCP transport, which then opens no port. With it, Raft can share
/// a port with clients, or travel inside another protocol. raftkit still does the handshake,
/// queues, snapshots and groups.
///
/// A connection is the file descriptor of a connected stream socket, such as one end of a
/// socketpair(). raftkit closes it. The handlers may be called on any thread, also when the
/// transport is gone. Encryption is the tunnel's business, so the peer URLs must be http.
/// Thread-safe; no call may block or throw.
class Tunnel {
 public:
  /// A callback that hands an incoming connection to raftkit.
  using AcceptHandler = std::function<void(int socket)>;
  /// A callback that hands an outgoing connection, or the error of dial(), to raftkit. `socket` is
  /// ignored after an error. asio::error::connection_refused says that the peer's process is gone,
  /// which makes its followers hold an election at once.
  using DialHandler = std::function<void(error_code failed, int socket)>;

  Tunnel() = default;
  Tunnel(const Tunnel&) = delete;
  Tunnel(Tunnel&&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;
  Tunnel& operator=(Tunnel&&) = delete;
  virtual ~Tunnel() = default;

  /// From now on, pass each connection from a peer to `accept`. An empty handler ends that.
  virtual void listen(AcceptHandler accept) = 0;
  /// Connects to `address`, the HOST:PORT of a peer URL, and calls `done` at most once.
  virtual void dial(const std::string& address, DialHandler done) = 0;
};

}  // namespace raftkit
