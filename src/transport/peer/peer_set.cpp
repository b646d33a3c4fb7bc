#include "transport/peer/peer_set.hpp"

#include "transport/remote_error.hpp"

namespace raftkit::transport {

std::vector<NodeId> PeerSet::set(std::vector<PeerAddress> addresses) {
  std::erase_if(peers_, [](const auto& entry) { return entry.second->link().is_done(); });
  std::map<NodeId, PeerAddress> wanted;
  for (auto& address : addresses) {
    const NodeId node = address.node;
    if (node != context_->identity.node) wanted.insert_or_assign(node, std::move(address));
  }
  std::vector<NodeId> removed;
  for (const auto& [node, peer] : peers_) {
    if (wanted.contains(node)) continue;
    peer->remove();
    removed.push_back(node);
  }
  for (auto& [node, address] : wanted) {
    if (const auto at = peers_.find(node); at != peers_.end()) {
      at->second->set_address(std::move(address));
      continue;
    }
    const auto peer = factory_(std::move(address));
    peers_.emplace(node, peer);
    peer->start();
    if (const auto early = early_callbacks_.extract(node)) peer->nudge(early.mapped());
  }
  return removed;
}

void PeerSet::send(std::span<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    if (std::holds_alternative<SnapshotRequest>(envelope.message)) {
      context_->log->log(LogLevel::error,
                         "message_not_sent",
                         "a SnapshotRequest must be sent with send_snapshot",
                         {{"peer", to_string(envelope.to)}});
      continue;
    }
    const auto at = peers_.find(envelope.to);
    if (at != peers_.end()) at->second->send(std::move(envelope));
  }
  for (const auto& [node, peer] : peers_)
    peer->flush();
}

void PeerSet::nudge(NodeId node, const CallbackUrls& callback) {
  constexpr std::size_t most_remembered = 1'024;
  if (find(node) != nullptr) return peers_.at(node)->nudge(callback);
  if (early_callbacks_.size() >= most_remembered) early_callbacks_.clear();
  early_callbacks_[node] = callback;
}

void PeerSet::close() {
  for (const auto& [node, peer] : peers_)
    peer->close();
  peers_.clear();
}

bool PeerSet::carries_groups(NodeId node) const {
  const PeerLink* link = find(node);
  return link != nullptr && link->carries_groups();
}

void PeerSet::queue_notices(NodeId to, Bytes notices) {
  if (PeerDriver* peer = driver(to))
    peer->send(wire::Notices{context_->identity.node, to, std::move(notices)});
}

std::size_t PeerSet::queued_bytes(NodeId node) const {
  const PeerLink* link = find(node);
  return link == nullptr ? 0 : link->queued_bytes(MessageClass::bulk);
}

void PeerSet::report_when_drained(NodeId node) {
  if (PeerDriver* peer = driver(node)) return peer->report_when_drained();
  report_drained(context_, node);
}

Result<void> PeerSet::check_snapshot(const Envelope& envelope) const {
  if (find(envelope.to) == nullptr) return Errc::peer_not_found;
  return wire::needs_groups(envelope) ? check_groups(envelope.to) : Result<void>();
}

Result<void> PeerSet::check_groups(NodeId node) const {
  const PeerLink* link = find(node);
  if (link == nullptr || !link->is_established() || link->carries_groups()) return {};
  return carries_no_groups(node);
}

const PeerLink* PeerSet::find(NodeId node) const {
  const PeerDriver* peer = driver(node);
  return peer == nullptr ? nullptr : &peer->link();
}

PeerDriver* PeerSet::driver(NodeId node) const {
  const auto at = peers_.find(node);
  if (at == peers_.end() || at->second->link().is_removed()) return nullptr;
  return at->second.get();
}

}  // namespace raftkit::transport
