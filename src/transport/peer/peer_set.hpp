// The set of peers that this node sends messages to.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "transport/peer/peer_driver.hpp"

namespace raftkit::transport {

/// Transport::set_peers and Transport::send. Owner: the executor.
class PeerSet {
 public:
  using Factory = std::function<std::shared_ptr<PeerDriver>(PeerAddress)>;

  PeerSet(ContextPtr context, Factory factory)
      : context_(std::move(context)), factory_(std::move(factory)) {}
  ~PeerSet() { close(); }
  PeerSet(const PeerSet&) = delete;
  PeerSet& operator=(const PeerSet&) = delete;

  /// The nodes that were peers before and no longer are.
  std::vector<NodeId> set(std::vector<PeerAddress> addresses);
  void send(std::span<Envelope> envelopes);
  void nudge(NodeId node, const CallbackUrls& callback = {});
  void close();

  // As in GroupTransport.
  [[nodiscard]] bool carries_groups(NodeId node) const;
  void queue_notices(NodeId to, Bytes notices);
  [[nodiscard]] std::size_t queued_bytes(NodeId node) const;
  void report_when_drained(NodeId node);

  /// Returns whether it is worth preparing a snapshot and connecting for it.
  /// Errors: peer_not_found · not_supported.
  [[nodiscard]] Result<void> check_snapshot(const Envelope& envelope) const;
  /// Errors: not_supported if `node` is connected, and the connection carries no groups.
  [[nodiscard]] Result<void> check_groups(NodeId node) const;

  /// The peer's link; nullptr if it is none, or was removed.
  [[nodiscard]] const PeerLink* find(NodeId node) const;
  /// The same peer, as the factory made it.
  [[nodiscard]] PeerDriver* driver(NodeId node) const;

 private:
  ContextPtr context_;
  Factory factory_;
  std::map<NodeId, std::shared_ptr<PeerDriver>> peers_;
  std::map<NodeId, CallbackUrls> early_callbacks_;  ///< of callers that were no peers yet
};

}  // namespace raftkit::transport
