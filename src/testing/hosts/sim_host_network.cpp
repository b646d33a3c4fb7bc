// The messages, notices and snapshots that a simulated host sends and receives.
#include <array>
#include <utility>

#include "testing/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

/// A snapshot that is being received. The sender may hold it after the receiver is gone, so it
/// shares the ownership of its store.
class ReceivedSnapshot final : public SnapshotSink {
 public:
  ReceivedSnapshot(std::shared_ptr<SnapshotStore> store,
                   std::unique_ptr<SnapshotSink> sink,
                   std::shared_ptr<int> slot,
                   WitnessChecks checks)
      : store_(std::move(store)),
        sink_(std::move(sink)),
        slot_(std::move(slot)),
        checks_(std::move(checks)) {}

  Result<void> write(std::span<const std::byte> bytes) override {
    checks_.stores_snapshot(bytes);
    return sink_->write(bytes);
  }
  Result<void> commit() override { return sink_->commit(); }

 private:
  std::shared_ptr<SnapshotStore> store_;
  std::unique_ptr<SnapshotSink> sink_;
  std::shared_ptr<int> slot_;
  WitnessChecks checks_;
};

}  // namespace

// --- sending

void SimHost::set_peers(std::vector<PeerAddress> peers) {
  transport().set_peers(peers);
}

Result<std::string> SimHost::normalize_peer_url(const std::string& url) const {
  return url;
}

bool SimHost::carries_groups(NodeId host) const {
  return life_->transport->carries_groups(host);
}

std::size_t SimHost::queued_bytes(NodeId host) const {
  return life_->transport->queued_bulk_bytes(host);
}

void SimHost::report_when_drained(NodeId host) {
  ++world_.counts["messages wait for the send window"];
  transport().report_when_drained(host);
}

void SimHost::send(std::span<Envelope> envelopes) {
  for (Envelope& envelope : envelopes)
    check_sent(envelope);
  transport().send(envelopes);
}

void SimHost::check_sent(Envelope& envelope) {
  const NodeId sender = hub::sender_of(envelope);
  const Message& message = envelope.message;
  world_.note(message_name(message), id_, envelope.group, envelope.to.value, envelope.term.value);
  if (is_impostor()) return;
  SimGroup& group = world_.group(envelope.group);
  require(!group.erased.contains(sender),
          "tombstones: the erased member ",
          sender,
          " votes or sends another message");
  if (std::holds_alternative<TimeoutNow>(message)) group.disturb(world_.clock.now());
  if (!group.is_restless) world_.last_message = world_.clock.now();
  // The checks know members and not hosts.
  const NodeId host = std::exchange(envelope.to, hub::receiver_of(envelope));
  group.checks.sent(sender, envelope);
  if (const SimReplica* replica = find(envelope.group))
    replica->witness_checks().sends(envelope, *replica->driver().membership());
  envelope.to = host;
}

void SimHost::queue_notices(NodeId host, Bytes notices) {
  constexpr std::array<std::string_view, 7> names = {"notice",
                                                     "notice sleep",
                                                     "notice wake",
                                                     "notice introduce",
                                                     "notice refused",
                                                     "notice absent",
                                                     "notice claim"};
  const auto decoded = hub::decode_notices(notices);
  require(decoded.has_value(), "notices: host ", id_, " sends what no host can decode");
  for (const hub::Notice& notice : decoded->notices) {
    const auto kind = static_cast<std::size_t>(notice.kind);
    world_.note(
        names.at(kind < names.size() ? kind : 0), id_, notice.group, host.value, notice.term.value);
    if (!world_.groups.at(notice.group).is_restless) world_.last_message = world_.clock.now();
  }
  if (decoded->notices.empty() || notices_to_lose_ == 0)
    return transport().queue_notices(host, std::move(notices));
  --notices_to_lose_;
  world_.mark("notices lost", id_);
}

void SimHost::send_snapshot(Envelope request, Result<std::unique_ptr<SnapshotSource>> source) {
  const NodeId host = request.to;
  if (!hub().begin_transfer(request.group, host)) return;
  if (!source) return hub().end_transfer(host, source.error());
  require(++life_->snapshots_sending <= world_.settings.hub.max_snapshots || is_old(),
          "snapshot slots: host ",
          id_,
          " captures more snapshots than max_snapshots allows");
  world_.mark("snapshot sent", id_, request.group);
  reach(HostMoment::transfer);
  transport().send_snapshot(
      std::move(request), *std::move(source), [this, host](const Result<void>& outcome) {
        require(outcome || outcome.error() != Errc::already_exists,
                "snapshot slots: two snapshots are captured for host ",
                host);
        if (!outcome) world_.mark("snapshot transfer fails", id_);
        --life_->snapshots_sending;
        hub().end_transfer(host, outcome);
        plan_turn();
      });
}

// --- receiving

void SimHost::on_message(Envelope envelope, StoreId store) {
  life_->heard_at[envelope.from] = world_.clock.now();
  if (std::holds_alternative<HeartbeatRequest>(envelope.message) && find(envelope.group) != nullptr)
    last_heartbeats_.insert_or_assign(envelope.group, envelope);
  deliver(std::move(envelope), store);
}

void SimHost::deliver(Envelope envelope, StoreId store) {
  const NodeId receiver = hub::receiver_of(envelope);
  const SimReplica* replica = find(envelope.group);
  const bool is_here = replica != nullptr && replica->member() == receiver;
  const std::uint64_t received = metrics_.received;
  world_.last_group = envelope.group;
  hub().receive(std::move(envelope), store);
  require(is_here || metrics_.received == received,
          "addresses: another replica takes a message for member ",
          receiver);
  plan_turn();
}

/// A heartbeat for the replica that this host had before arrives only now. Its commit index lies
/// beyond the new replica's log.
void SimHost::deliver_late_message(const ReplicaId& replica) {
  auto late = last_heartbeats_.extract(replica.group);
  if (late.empty() || hub::receiver_of(late.mapped()) == replica.member) return;
  world_.mark("message for an erased replica", id_, replica.group);
  deliver(std::move(late.mapped()), {});
}

void SimHost::on_notices(NodeId from, StoreId store, Bytes notices) {
  life_->heard_at[from] = world_.clock.now();
  hub().on_notices(from, store, notices);
  plan_turn();
}

void SimHost::on_peer(PeerReport report) {
  world_.note(
      "peer", id_, std::nullopt, report.peer.value, static_cast<std::uint64_t>(report.state));
  if (report.state == PeerState::connected) life_->connected.insert(report.peer);
  if (report.state == PeerState::connecting || report.state == PeerState::disconnected)
    life_->connected.erase(report.peer);
  hub().on_peer(report);
  plan_turn();
}

Result<void> SimHost::admit(const Introduction& peer) {
  plan_turn();
  return hub().admit(peer);
}

Result<std::unique_ptr<SnapshotSink>> SimHost::accept_snapshot(const Envelope& envelope) {
  const SimReplica* replica = find(envelope.group);
  if (replica == nullptr || replica->member() != hub::receiver_of(envelope)) return Errc::not_found;
  if (is_impostor()) return Errc::store_mismatch;  // its own checks know no committed entries
  const SnapshotMeta& snapshot = std::get<SnapshotRequest>(envelope.message).snapshot;
  const RaftStatus status = replica->driver().status();
  if (envelope.term < status.term) return Errc::not_leader;
  if (snapshot.last.index <= status.commit) {
    // The leader waits to hear how far this replica is.
    life_->process.post(SimTime(0), [this, envelope] { on_message(envelope, {}); });
    return Errc::invalid_argument;
  }
  if (runs_witnesses() && !snapshot.membership->is_witness(replica->member())) {
    world_.mark("unconverted witness refuses a snapshot", id_, envelope.group);
    return Errc::is_witness;
  }
  if (replica->driver().is_log_full()) return Errc::out_of_space;
  const auto receiving = static_cast<std::size_t>(life_->snapshots_receiving.use_count() - 1);
  if (receiving >= world_.settings.hub.max_snapshots) return Errc::overloaded;
  const auto& store = files_.at({envelope.group, replica->member()}).snapshots;
  auto sink = store->create(snapshot);
  if (!sink) return sink;
  return std::make_unique<ReceivedSnapshot>(
      store, *std::move(sink), life_->snapshots_receiving, replica->witness_checks());
}

void SimHost::on_group_request(GroupId /*group*/,
                               NodeId from,
                               std::uint64_t /*id*/,
                               Bytes /*request*/) {
  fail("requests: no simulated host sends any, but one has come from " + to_string(from));
}

void SimHost::on_group_reply(GroupId /*group*/,
                             NodeId from,
                             std::uint64_t /*id*/,
                             Result<Bytes> /*reply*/) {
  fail("requests: no simulated host sends any, but a reply has come from " + to_string(from));
}

}  // namespace raftkit::testing
