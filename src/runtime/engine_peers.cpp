// What the transport reports to an engine.
#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "raftkit/host_types.hpp"

#include "runtime/engine.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

// --- messages and connections

void Engine::on_message(Envelope envelope, StoreId store) {
  if (phase_ != Phase::running) return;
  if (const auto* request = std::get_if<SnapshotRequest>(&envelope.message)) {
    // Only on a host can the group have restarted since the transport stored the snapshot.
    const auto group = find(envelope.group);
    if (group != nullptr && !group->transfers().admit(request->snapshot.last) && is_hosted())
      return;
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
  if (phase_ != Phase::running) return;
  hub_.on_notices(from, store, notices);
  schedule_turn();
}

void Engine::on_peer(PeerReport report) {
  if (phase_ != Phase::running) return;
  log_peer(report);
  fail_requests(report);
  hub_.on_peer(report);
  if (const auto group = find(GroupId{0})) group->on_peer(report);
  schedule_turn();
}

Result<void> Engine::admit(const Introduction& peer) {
  auto admitted = hub_.admit(peer);
  schedule_turn();  // the caller may have to become a peer
  return admitted;
}

MembershipPtr Engine::membership() const {
  const auto group = find(GroupId{0});
  return group == nullptr ? nullptr : group->status().copy().membership;
}

// --- histories

base::Standing Engine::standing() const {
  using Stage = base::Standing::Stage;
  if (is_hosted()) return host_standing_ == nullptr ? base::Standing() : host_standing_->standing();
  const auto group = find(GroupId{0});
  if (group == nullptr) return {};
  const NodeStatus status = group->status().copy();
  if (status.has_verdict || status.failure) return {Stage::barred};
  const auto has_run = [](const Member& each) { return each.store != StoreId{0}; };
  if (status.membership == nullptr || std::ranges::none_of(status.membership->members, has_run))
    return {};
  return {status.leader ? Stage::serving : Stage::begun};
}

void Engine::contest(NodeId peer, const Error& why) {
  in_strand({nullptr, [this, peer, why] {
               if (phase_ != Phase::running) return;
               if (host_standing_ != nullptr) return host_standing_->contest(peer, why);
               if (const auto group = find(GroupId{0}))
                 group->replica().input().contest(peer, why.message());
             }});
}

// --- snapshots

Result<std::unique_ptr<SnapshotSink>> Engine::accept_snapshot(const Envelope& envelope) {
  const auto group = find(envelope.group);
  if (group == nullptr || group->status().copy().id != hub::receiver_of(envelope)) {
    return Error(Errc::unavailable,
                 "member " + to_string(hub::receiver_of(envelope)) + " of group " +
                     std::to_string(envelope.group.value) + " does not run on this host");
  }
  // A witness gets no content, and must not wait until the transfer from a lost site has timed out.
  std::shared_ptr<void> slot;
  if (!group->is_witness()) {
    const std::lock_guard lock(mutex_);
    const auto receiving = static_cast<std::size_t>(receiving_slots_.use_count() - 1);
    if (receiving >= options_.hub.max_snapshots) {
      return Error(Errc::overloaded,
                   "this host is receiving max_snapshots = " + std::to_string(receiving) +
                       " snapshots already");
    }
    slot = receiving_slots_;
  }
  return group->transfers().accept(envelope, std::move(slot));
}

// --- unreplicated requests

void Engine::on_group_request(GroupId group, NodeId from, std::uint64_t id, Bytes request) {
  if (phase_ != Phase::running || hub_.links().is_foreign(from)) return;
  if (group == kHostListGroup) return host_requests_.on_request(from, id, request);
  const auto found = find(group);
  if (found != nullptr && found->phase() != Group::Phase::stopped)
    return found->requests().on_request(from, id, std::move(request));
  // The caller need not wait for its deadline. Should this fail, it does.
  static_cast<void>(send_reply(group, from, id, Errc::peer_unreachable));
}

void Engine::on_group_reply(GroupId group, NodeId from, std::uint64_t id, Result<Bytes> reply) {
  if (phase_ != Phase::running || hub_.links().is_foreign(from)) return;
  if (group == kHostListGroup) return host_requests_.on_reply(from, id, std::move(reply));
  if (group == GroupId{0} && host_requests_.maybe_take(from, id, reply)) return;
  if (const auto found = find(group)) found->requests().on_reply(from, id, std::move(reply));
}

void Engine::fail_requests(const PeerReport& report) {
  if (report.state == PeerState::disconnected) host_requests_.on_lost(report.peer);
  for (const GroupId id : asking_) {
    if (const auto group = find(id)) group->requests().on_peer(report);
  }
}

}  // namespace raftkit::runtime
