// The set of incoming connections on the peer port.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "transport/http/handshake.hpp"
#include "transport/peer/peer_link.hpp"
#include "transport/snapshots/snapshot_transfers.hpp"
#include "transport/tcp/inbound_request.hpp"
#include "transport/tcp/inbound_stream.hpp"
#include "transport/tcp/listener.hpp"
#include "transport/tcp/tcp_context.hpp"

namespace raftkit::transport {

/// Listens, answers what is asked over HTTP, decides who may send, and holds the connections of
/// those who may: one per peer, the newest. Owner: the executor.
class Inbound {
 public:
  /// This peer has just opened a connection; where it may be reached, and whether its previous
  /// connection was still open.
  using OnCalled = std::function<void(NodeId, const CallbackUrls&, bool replaces)>;
  /// As PeerLink::admit_process().
  using AdmitProcess = std::function<Result<void>(const Hello&)>;

  Inbound(TcpContextPtr context,
          SnapshotTransfers& transfers,
          OnCalled on_called,
          AdmitProcess admit_process);
  ~Inbound() { close(); }
  Inbound(const Inbound&) = delete;
  Inbound& operator=(const Inbound&) = delete;
  Inbound(Inbound&&) = delete;
  Inbound& operator=(Inbound&&) = delete;

  [[nodiscard]] Result<void> start();
  void close();
  [[nodiscard]] std::vector<std::string> listen_urls() const;

  /// This node is, or is not any more, a peer.
  void set_peer(NodeId node, bool is_peer);

  /// Whether this node has a connection to us and has sent something over it. It does so as soon as
  /// it may send messages, so that replies can come from it.
  [[nodiscard]] bool hears(NodeId node) const;
  /// Whether there is a connection from this node.
  [[nodiscard]] bool is_open(NodeId node) const { return streams_.contains(node); }

 private:
  using Pending = std::list<std::shared_ptr<InboundRequest>>;

  void on_accept(Stream stream);
  void on_no_request(const std::string& remote, const Error& error);
  InboundRequest::Reply decide(const HttpRequest& request, const Stream& stream);
  InboundRequest::Reply upgrade(const HttpRequest& request, const Stream& stream);
  void close_pending(const InboundRequest::Caller& caller);
  [[nodiscard]] Result<Welcome> admit(const Hello& hello, const Stream& stream);
  /// Returns the peer URLs that this node knows `node` by, or nothing for a stranger.
  [[nodiscard]] std::optional<std::vector<std::string>> known_urls(NodeId node) const;
  [[nodiscard]] Result<void> check_certificate(const Stream& stream, NodeId from) const;
  void refused(const Hello& hello, const Error& why);
  /// What was on its way from this node is lost.
  void lost(NodeId node);
  void open_stream(Stream connection,
                   std::span<const std::byte> received,
                   const Hello& hello,
                   const Welcome& welcome);

  TcpContextPtr context_;
  SnapshotTransfers& transfers_;
  OnCalled on_called_;
  AdmitProcess admit_process_;
  std::shared_ptr<Listener> listener_;
  Pending pending_;  ///< oldest first
  std::map<NodeId, std::shared_ptr<InboundStream>> streams_;

  // What was said last, so that it is not said over and over.
  std::map<NodeId, error_code> refused_;
  Clock::time_point forget_refusals_at_;
  Clock::time_point next_complaint_;
  std::size_t complaints_withheld_ = 0;
};

}  // namespace raftkit::transport
