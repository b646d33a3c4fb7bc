// What the transport reports to an engine.
#include <string>
#include <utility>
#include <variant>

#include "runtime/engine.hpp"
#include "runtime/node_impl.hpp"

namespace raftkit::runtime {

// --- messages and connections

void Engine::on_message(Envelope envelope, StoreId store) {
  if (life_ != Life::running) return;
  if (const auto* request = std::get_if<SnapshotRequest>(&envelope.message)) {
    // Only on a host can the group have restarted since the transport stored the snapshot.
    const auto node = find(envelope.group);
    if (node != nullptr && !node->admit_snapshot(request->snapshot.last) && is_hosted()) return;
  }
  hub_.receive(std::move(envelope), store);
  schedule_turn();
}

void Engine::deliver(Envelope envelope) {
  in_strand({nullptr, [this, envelope = std::move(envelope)]() mutable {
               on_message(std::move(envelope), {});
             }});
}

void Engine::on_notices(NodeId from, StoreId store, Bytes notices) {
  if (life_ != Life::running) return;
  hub_.on_notices(from, store, notices);
  schedule_turn();
}

void Engine::on_peer(PeerReport report) {
  if (life_ != Life::running) return;
  log_peer(report);
  for (const GroupId group : asking_) {
    if (const auto node = find(group)) node->fail_requests(report);
  }
  hub_.on_peer(report);
  if (const auto node = find(GroupId{0})) node->shorten_first_wait(report);
  schedule_turn();
}

Result<void> Engine::admit(const Introduction& peer) {
  auto admitted = hub_.admit(peer);
  schedule_turn();  // the caller may have to become a peer
  return admitted;
}

MembershipPtr Engine::membership() const {
  const auto node = find(GroupId{0});
  return node == nullptr ? nullptr : node->status().membership;
}

// --- snapshots

Result<std::unique_ptr<SnapshotSink>> Engine::accept_snapshot(const Envelope& envelope) {
  const auto node = find(envelope.group);
  if (node == nullptr || (is_hosted() && node->status().id != hub::receiver_of(envelope))) {
    return Error(Errc::unavailable,
                 "member " + to_string(hub::receiver_of(envelope)) + " of group " +
                     std::to_string(envelope.group.value) + " does not run on this host");
  }
  // A witness gets no content, and must not wait until the transfer from a lost site has timed out.
  std::shared_ptr<void> slot;
  if (!node->is_witness()) {
    const std::lock_guard lock(mutex_);
    const auto receiving = static_cast<std::size_t>(receiving_slots_.use_count() - 1);
    if (receiving >= options_.hub.max_snapshots) {
      return Error(Errc::overloaded,
                   "this host is receiving max_snapshots = " + std::to_string(receiving) +
                       " snapshots already");
    }
    slot = receiving_slots_;
  }
  return node->accept_snapshot(envelope, std::move(slot));
}

// --- unreplicated requests

void Engine::on_group_request(GroupId group, NodeId from, std::uint64_t id, Bytes request) {
  if (life_ != Life::running) return;
  const auto node = find(group);
  if (node != nullptr && node->on_request(from, id, std::move(request))) return;
  // The caller need not wait for its deadline. Should this fail, it does.
  const Error absent = Errc::peer_unreachable;
  static_cast<void>(group == GroupId{0}
                        ? request_transport_->send_reply(from, id, absent)
                        : group_transport_->send_group_reply(group, from, id, absent));
}

void Engine::on_group_reply(GroupId group, NodeId from, std::uint64_t id, Result<Bytes> reply) {
  if (life_ != Life::running) return;
  if (const auto node = find(group)) node->on_reply(from, id, std::move(reply));
}

void Engine::on_request(NodeId from, std::uint64_t id, Bytes request) {
  on_group_request(GroupId{0}, from, id, std::move(request));
}

void Engine::on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) {
  on_group_reply(GroupId{0}, from, id, std::move(reply));
}

void Engine::on_lost(NodeId peer) {
  for (const GroupId group : asking_) {
    if (const auto node = find(group)) node->fail_requests({peer, PeerState::disconnected});
  }
}

}  // namespace raftkit::runtime
