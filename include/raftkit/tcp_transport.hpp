// The transport that raftkit brings: TCP, with an HTTP/1.1 front like that of etcd's peer port.
//
// Tier: expert.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>  // before Asio: Boost 1.74 forgets it
#include <vector>

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/detail/asio_check.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tls_options.hpp"
#include "raftkit/transport.hpp"
#include "raftkit/tunnel.hpp"

namespace raftkit {

/// Finds the addresses of a host name, as text, the best first. It may block for as long as it
/// likes: each name is looked up on a thread of its own, which may outlive the transport.
using NameLookup = std::function<Result<std::vector<std::string>>(const std::string& host)>;

/// How a TCP transport is tuned. Only `listen_urls` has no useful default.
struct TcpTransportOptions {
  /// The URLs to listen on, each with the scheme http or https, a host and a port. The host is an
  /// IP address of this machine, or localhost. Port 0 takes any free port; see tcp_listen_urls().
  std::vector<std::string> listen_urls;

  /// What GET /version answers.
  std::string version_json = R"({"etcdserver":"3.4.0","etcdcluster":"3.4.0"})";
  /// Which attribute of a Member GET /members shows as clientURLs; several URLs with commas.
  std::string client_urls_attribute{kClientUrlsAttribute};

  /// The size limit of one message, whose entries count with Entry::size_bytes(). A node closes a
  /// connection over which a larger one comes, so members tell each other their limits. At most 1
  /// GiB.
  std::size_t max_message_bytes = std::size_t{64} << 20;
  /// The most bytes of entries and proposals that may wait to be sent to one peer. The requests of
  /// Node::async_request() and their replies may take as much again.
  std::size_t max_queue_bytes = std::size_t{64} << 20;
  /// Votes, heartbeats, acknowledgements that wait to be sent to one peer.
  std::size_t max_control_queue_bytes = std::size_t{1} << 20;
  /// Connections whose other end has not said yet what it wants. One more closes the oldest.
  std::size_t max_pending_connections = 64;

  /// Until a peer is connected; and again until it has answered the handshake.
  std::chrono::milliseconds dial_timeout{2000};
  /// How long the peer port waits for an incoming connection to send its request, or more of it.
  std::chrono::milliseconds request_timeout{10000};
  /// A connection over which nothing has come, or nothing has gone although something should, is
  /// closed. The other side sends something at least twice in this time.
  std::chrono::milliseconds idle_timeout{5000};
  /// Between attempts to reach a peer: doubles from the one to the other.
  std::chrono::milliseconds backoff_min{50};
  std::chrono::milliseconds backoff_max{1000};
  /// How long a peer that was removed may still be sent what is queued for it, and say something.
  std::chrono::milliseconds linger{2000};

  /// A snapshot transfer fails when nothing moves for so long.
  std::chrono::milliseconds snapshot_idle_timeout{10000};
  /// How long the receiver of a snapshot may take to make it durable.
  std::chrono::milliseconds snapshot_commit_timeout{120000};
  /// Limits each outgoing snapshot; 0: unlimited. It goes in chunks of 256 KiB, each of which must
  /// follow the one before within half of snapshot_idle_timeout.
  std::uint64_t snapshot_bytes_per_second = 0;

  /// When the connection of a snapshot breaks, its sender calls again for so long, and its receiver
  /// keeps what it has for so long, so that it goes on where it was; 0: it begins anew. It takes
  /// the sender 16 MiB of memory.
  std::chrono::milliseconds snapshot_resume_timeout{30000};

  /// Of jitter and connection nonces; empty: from the operating system.
  std::optional<std::uint64_t> seed;

  /// Resolves the host names of peers. If it is empty, the operating system does.
  NameLookup look_up = {};

  /// The TLS settings for the https URLs of this node and of its peers.
  TlsOptions tls = {};
  /// A caller that shows a certificate must show one for the host of a peer URL of the member that
  /// it says it is, if the certificate names any host.
  bool checks_certificate_hosts = true;

  /// Whether LocalIdentity::peer_urls may be newer than the membership. If so, and the recorded
  /// URLs of this node do not answer, the other members record these in their place. That ends once
  /// the membership has had one of them, so that a later update of the member stands. Set it to
  /// false if the membership had them before this start.
  bool announces_move = true;

  /// A version number of the embedder's own, which each handshake tells the other side.
  std::uint32_t program_version = 0;
  /// Keeps out programs that could not apply what the log holds; empty: all are admitted.
  AdmitProgram admit_program = {};

  /// The name of a command-line tool that manages this program's cluster with etcdctl's commands.
  /// Errors and log lines then end with the command to run. Empty: they only say what to do.
  std::string admin_tool = {};
  /// Makes and accepts all connections, in place of `listen_urls`, `look_up` and `tls`.
  std::shared_ptr<Tunnel> tunnel = nullptr;
  /// Returns the RemoteCluster::greeting of a host, which must be a valid value of an HTTP header.
  /// It is called on the transport's executor, and may be empty. launch_host() sets it.
  std::function<std::string()> greet = {};

  /// Errors: invalid_option, naming the field and the value.
  [[nodiscard]] Result<void> validate() const;
};

/// A Transport over TCP. Its connections live on `executor`, which runs one function at a time: the
/// node's strand. Nothing happens before start(), which reports bad options.
///
/// Each node sends Raft's messages over the connection it opened and receives over those it
/// accepted; a snapshot travels on a connection of its own, read and written by a thread of its
/// own. It is a RequestTransport, too, for peers that speak version 2 of the protocol. Destroying
/// it without stop() closes everything, and waits for those threads.
///
/// The peer port also answers GET /version and GET /members to anybody, as etcd's does.
[[nodiscard]] std::unique_ptr<Transport> make_tcp_transport(boost::asio::any_io_executor executor,
                                                            TcpTransportOptions options,
                                                            std::shared_ptr<LogSink> log);

/// The listen URLs of a started TCP transport, in the order of the options, with the ports that
/// were chosen for 0. Empty for other transports. Threads: as Transport's.
[[nodiscard]] std::vector<std::string> tcp_listen_urls(const Transport& transport);

/// What another node says about its cluster.
struct RemoteCluster {
  ClusterId cluster;
  /// Voters and learners with their descriptions; a joint phase is not visible. A member that has
  /// published itself has a name, its client URLs as an attribute, and, if it runs raftkit, a
  /// store.
  Membership membership;
  /// The ID of the Host that has answered. It is 0 for a single member.
  NodeId host = {};
  /// The peer URLs of that host.
  std::vector<std::string> host_urls = {};
  /// What that host says about its cluster; see TcpTransportOptions::greet.
  std::string greeting = {};

  /// Compares the clusters, whichever hosts have answered.
  friend bool operator==(const RemoteCluster& left, const RemoteCluster& right) {
    return left.cluster == right.cluster && left.membership == right.membership;
  }
};

/// Asks the peer ports at `peer_urls` in this order for GET /members until one answers; how a node
/// that joins learns IDs, and one that was wiped learns that it had been there. Blocks for at most
/// `timeout` per URL.
///
/// Errors:
/// - peer_unreachable: No URL has answered. The message gives the reason for each.
/// - invalid_option: `tls` cannot be used.
[[nodiscard]] Result<RemoteCluster> fetch_members(
    std::span<const std::string> peer_urls,
    std::chrono::milliseconds timeout,
    std::string_view client_urls_attribute = kClientUrlsAttribute,
    const NameLookup& look_up = {},
    const TlsOptions& tls = {},
    const std::shared_ptr<Tunnel>& tunnel = nullptr);

}  // namespace raftkit
