// All that a start can learn about other processes, and its waiting.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/config_cluster.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tcp_transport.hpp"

#include "base/interface.hpp"
#include "transport/http/peer_pages.hpp"

namespace raftkit::assembly {

using transport::PeerAnswer;

/// A member or host that has called this one's peer port.
struct Caller {
  ClusterId cluster;
  std::vector<std::string> peer_urls;
  NodeId callee = {};          ///< the ID that it expects here
  bool seeks_founder = false;  ///< That lone founder is no member any more.
};

/// Every function blocks. Thread-safe.
class StartPort : public base::Interface {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// Asks the peer port at `url` about its cluster. `address`, unless it is empty, stands for the
  /// URL's name. Errors: peer_unreachable, if nothing answers in time · protocol_mismatch, if a
  /// process answers with a refusal, such as a failed TLS handshake.
  [[nodiscard]] virtual Result<PeerAnswer> ask(const std::string& url,
                                               std::chrono::milliseconds timeout,
                                               const std::string& address) = 0;
  /// Returns the addresses that DNS has for a name, or none.
  [[nodiscard]] virtual std::vector<std::string> look_up(const std::string& name) = 0;
  /// Returns whether a Tunnel makes the connections, which then resolves the names itself.
  [[nodiscard]] virtual bool has_tunnel() const = 0;
  /// Listens on the own peer port until a cluster calls a member of its own, or for twice the
  /// longest pause between a peer's calls. Returns one caller of each cluster. Errors: those of
  /// Transport::start().
  [[nodiscard]] virtual Result<std::vector<Caller>> listen() = 0;
  [[nodiscard]] virtual Time now() const = 0;
  [[nodiscard]] virtual std::int64_t unix_seconds() const = 0;
  virtual void wait(std::chrono::milliseconds time) = 0;
  /// Returns a random number for an ID. It is never 0.
  [[nodiscard]] virtual std::uint64_t draw() = 0;

  /// Asks the URLs of one member in turn until one answers. Errors: as ask(), with the reason of
  /// each URL. A refusal outranks silence.
  [[nodiscard]] Result<PeerAnswer> members(const std::vector<std::string>& urls,
                                           std::chrono::milliseconds timeout);
  /// Returns look_up() as a function, which must not outlive this object.
  [[nodiscard]] config::HostLookup names() {
    return [this](const std::string& name) { return look_up(name); };
  }
};

/// Returns the port of a real process, whose transport will have these options.
[[nodiscard]] std::shared_ptr<StartPort> make_tcp_start_port(TcpTransportOptions options);

}  // namespace raftkit::assembly
