// All that a start can learn about other processes, and its waiting.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/config_cluster.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tcp_transport.hpp"

#include "base/interface.hpp"

namespace raftkit::assembly {

/// A member or host that has called this one's peer port.
struct Caller {
  ClusterId cluster;
  std::vector<std::string> peer_urls;
  NodeId callee = {};  ///< the ID that it expects here
};

/// Every function blocks. Thread-safe.
class StartPort : public base::Interface {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// Asks the peer port at `url` about its cluster. `address`, unless it is empty, stands for the
  /// URL's name. Errors: peer_unreachable, if nothing answers in time · protocol_mismatch, if a
  /// process answers with a refusal, such as a failed TLS handshake.
  [[nodiscard]] virtual Result<RemoteCluster> ask(const std::string& url,
                                                  std::chrono::milliseconds timeout,
                                                  const std::string& address) = 0;
  /// Returns the addresses that DNS has for a name, or none.
  [[nodiscard]] virtual std::vector<std::string> look_up(const std::string& name) = 0;
  /// Returns whether a Tunnel makes the connections, which then resolves the names itself.
  [[nodiscard]] virtual bool has_tunnel() const = 0;
  /// Listens on the own peer port until a peer calls, or for twice the longest pause between a
  /// peer's calls. Errors: those of Transport::start().
  [[nodiscard]] virtual Result<std::optional<Caller>> listen() = 0;
  [[nodiscard]] virtual Time now() const = 0;
  virtual void wait(std::chrono::milliseconds time) = 0;

  /// Asks the URLs of one member in turn until one answers. Errors: as ask(), with the reason of
  /// each URL. A refusal outranks silence.
  [[nodiscard]] Result<RemoteCluster> members(const std::vector<std::string>& urls,
                                              std::chrono::milliseconds timeout);
  /// Returns look_up() as a function, which must not outlive this object.
  [[nodiscard]] config::HostLookup names() {
    return [this](const std::string& name) { return look_up(name); };
  }
};

/// Returns the port of a real process, whose transport will have these options.
[[nodiscard]] std::shared_ptr<StartPort> make_tcp_start_port(TcpTransportOptions options);

}  // namespace raftkit::assembly
