#include "testing/simulation/checks/sim_traffic.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "hub/notices.hpp"
#include "testing/simulation/endings/sim_images.hpp"
#include "testing/simulation/endings/sim_lasting_faults.hpp"
#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

/// The checks know members and not hosts.
template <class Check>
void between_members(Envelope& envelope, const Check& check) {
  const NodeId from = std::exchange(envelope.from, hub::sender_of(envelope));
  const NodeId to = std::exchange(envelope.to, hub::receiver_of(envelope));
  check();
  envelope.from = from;
  envelope.to = to;
}

void check_batch(const Envelope& envelope, std::size_t max_append_bytes) {
  const auto* request = std::get_if<ProposeRequest>(&envelope.message);
  if (request == nullptr || request->proposals.size() == 1) return;
  std::size_t bytes = 0;
  for (const Proposal& proposal : request->proposals)
    bytes += proposal.payload.size();
  require(bytes <= max_append_bytes,
          "limit accounting: ",
          envelope.from,
          " forwards ",
          bytes,
          " bytes in one batch");
}

}  // namespace

// --- sending

void SimTraffic::sends(Envelope& envelope) {
  const NodeId host = envelope.to;
  world_.trace.note(
      message_name(envelope.message), host_.id(), host.value, envelope.term.value, envelope.group);
  SimGroup& group = host_.group(envelope.group);
  if (std::holds_alternative<TimeoutNow>(envelope.message)) group.disturb();
  group.last_message = world_.now();

  between_members(envelope, [&] {
    require(!host_.log().erased().contains({group.id, envelope.from}),
            "tombstones: the erased member ",
            envelope.from,
            " votes or sends another message");
    group.checks.sent(envelope.from, envelope);
    check_batch(envelope, world_.settings.node.max_append_bytes);
    SimReplica* replica = host_.find(group.id);
    if (replica == nullptr) return;
    const auto* response = std::get_if<ProposeResponse>(&envelope.message);
    if (response != nullptr && !response->first) replica->refused_forward_at = world_.now();
    group.marks.sent(envelope, replica->driver());
    // The driver may have learned of a witness since it composed the message, which then waited in
    // Outgoing.
    const bool may_be_older =
        world_.now() <= replica->members_changed_at() +
                            milliseconds(2 * driver::Outgoing::kLongestWaitMilliseconds);
    const bool is_excused =
        world_.options.witness && world_.marks.excuses(may_be_older && !replica->is_witness(),
                                                       "excuse: a message may predate a witness");
    if (world_.images == nullptr && !group.checks.is_off() && !is_excused)
      replica->witness_checks().sends(
          envelope, *group.checks.oracle().members_at(replica->driver().applied_index()));
    check_repetition(envelope, host);
  });
}

/// A leader that repeats an append whenever it hears of its follower can fill a thin link for good.
void SimTraffic::check_repetition(const Envelope& envelope, NodeId host) {
  constexpr std::size_t most_bytes = std::size_t{128} << 10;
  const auto* append = std::get_if<AppendRequest>(&envelope.message);
  if (append == nullptr || append->entries.empty()) return;

  const SimReplica* follower = world_.find(host, envelope.group);
  const bool is_taken = world_.images == nullptr && is_connected(host) && follower != nullptr;
  Sent& sent = sent_[host][envelope.group];
  const Index first = append->entries.front().id.index;
  const std::uint64_t starts = follower == nullptr ? 0 : follower->starts();
  if (!is_taken || sent.term != envelope.term || sent.first != first || sent.starts != starts)
    sent = {envelope.term, first, starts};
  world_.expect(sent.bytes <= most_bytes + 4 * sent.largest,
                "bounded traffic: ",
                envelope.from,
                " sends ",
                envelope.to,
                " the entries from ",
                first,
                " on again, after ",
                sent.bytes,
                " bytes of them");
  std::size_t bytes = 0;
  for (const Entry& entry : append->entries)
    bytes += entry.size_bytes();
  sent.bytes += bytes;
  sent.largest = std::max(sent.largest, bytes);
}

bool SimTraffic::sends_notices(NodeId host, const Bytes& notices) {
  const auto decoded = hub::decode_notices(notices);
  require(decoded.has_value(), "notices: host ", host_.id(), " sends what no host can decode");
  for (const hub::Notice& notice : decoded->notices) {
    world_.trace.note(
        "notice", host_.id(), host.value, static_cast<std::uint64_t>(notice.kind), notice.group);
    host_.group(notice.group).last_message = world_.now();
    const SimNotice sent{host_.id(), host, notice};
    const bool is_kept = world_.options.owned && notice.kind >= hub::NoticeKind::invite &&
                         notice.kind <= hub::NoticeKind::dismiss;
    if (is_kept && !std::ranges::contains(world_.notices, sent)) world_.notices.push_back(sent);
  }
  if (decoded->notices.empty() || notices_to_lose_ == 0) return true;
  --notices_to_lose_;
  world_.marks.hit("host: notices lost");
  return false;
}

void SimTraffic::sends_snapshot(const Envelope& envelope,
                                SnapshotSource& source,
                                std::size_t others) {
  require(host_.is_node() || others < world_.settings.host.max_snapshots,
          "snapshot slots: host ",
          host_.id(),
          " captures more snapshots than max_snapshots allows");
  world_.trace.note("send snapshot",
                    host_.id(),
                    envelope.to.value,
                    source.meta().last.index.value,
                    envelope.group);
  host_.reach(SimMoment::transfer);
  const SimReplica* sender = host_.find(envelope.group);
  require(sender == nullptr || sender->driver().is_sound(),
          "damage: a replica that is not sound sends a snapshot");
  if (sender != nullptr && sender->driver().membership()->is_witness(hub::receiver_of(envelope)))
    sender->witness_checks().sends_snapshot_to_witness(source);
}

void SimTraffic::sent_snapshot(const Envelope& envelope, const Result<void>& outcome) {
  const SimReplica* sender = host_.find(envelope.group);
  world_.marks.hit_if(!outcome, "snapshot: transfer failed");
  world_.marks.hit_if(outcome && sender != nullptr && !sender->leads(),
                      "snapshot: transfer finished after leadership was lost");
}

// --- receiving

void SimTraffic::on_message(Envelope envelope, StoreId store) {
  hears(envelope.from);
  if (world_.images != nullptr) world_.images->on_message(host_, envelope);
  if (host_.is_impostor() && host_.is_node() && world_.images == nullptr) {
    require(world_.group({}).checks.has_let_in(envelope.from, host_.id(), host_.store()),
            "identity: ",
            envelope.from,
            " sends messages although it knows a different data directory of ",
            host_.id());
  }
  deliver(std::move(envelope), store);
}

void SimTraffic::deliver(Envelope envelope, StoreId store) {
  const NodeId receiver = hub::receiver_of(envelope);
  const SimReplica* replica = host_.find(envelope.group);
  const bool is_for_another = replica != nullptr && replica->id() != receiver;
  if (replica != nullptr && !is_for_another) {
    between_members(envelope,
                    [&] { replica->group().marks.received(envelope, replica->driver()); });
    if (std::holds_alternative<HeartbeatRequest>(envelope.message))
      last_heartbeats_.insert_or_assign(envelope.group, envelope);
  }
  const std::uint64_t received = host_.metrics().received;
  engine_->on_message(std::move(envelope), store);
  require(!is_for_another || host_.metrics().received == received,
          "addresses: another replica takes a message for member ",
          receiver);
}

void SimTraffic::deliver_late_message(const SimReplica& replica) {
  auto late = last_heartbeats_.extract(replica.group().id);
  if (late.empty() || hub::receiver_of(late.mapped()) == replica.id()) return;
  world_.marks.hit("host: message for an erased replica");
  deliver(std::move(late.mapped()), {});
}

/// The notice passes the numbering of the link, which would show that its sender is alive.
void SimTraffic::deliver_again(const SimNotice& sent) {
  runtime::Engine& engine = host_.engine();
  const auto deliver = [&engine, sent] {
    if (engine.is_finished()) return;
    if (sent.notice.kind != hub::NoticeKind::inquire)
      return engine.listener()->on_placement(sent.from, sent.notice);
    if (hub::Replica* replica = engine.hub().find(sent.notice.group))
      replica->hosted()->on_inquiry(sent.from, sent.notice);
  };
  world_.marks.hit("owner: notice repeated");
  engine.in_strand({nullptr, deliver});
}

void SimTraffic::on_peer(PeerReport report) {
  world_.trace.note(
      "peer", host_.id(), report.peer.value, static_cast<std::uint64_t>(report.state));
  world_.marks.reported(report);
  sent_.erase(report.peer);
  if (report.state == PeerState::connected) connected_.insert(report.peer);
  if (report.state == PeerState::connecting || report.state == PeerState::disconnected)
    connected_.erase(report.peer);
  engine_->on_peer(report);

  const SimReplica* replica = host_.find({});
  const bool is_told = replica != nullptr && report.by == PeerReport::By::peer &&
                       report.error == Errc::store_mismatch &&
                       replica->driver().membership()->contains(report.peer);
  // After a second founding, the refusal is mutual.
  const bool alerts =
      is_told && world_.images != nullptr && replica->driver().reports().is_ignored(report.peer);
  require(!is_told || alerts || !replica->driver().takes_requests() ||
              replica->driver().probation().is_waiting(),
          "identity: ",
          host_.id(),
          " keeps running with a data directory that differs from the one that ",
          report.peer,
          " knows");
}

Result<void> SimTraffic::admit(const Introduction& peer) {
  auto admitted = engine_->admit(peer);
  const SimReplica* replica = host_.find({});
  if (!admitted || peer.is_host || replica == nullptr) return admitted;
  replica->group().checks.let_in(replica->id(), peer);
  world_.marks.hit_if(!replica->driver().membership()->contains(peer.node),
                      "connection: stranger let in");
  return admitted;
}

Result<std::unique_ptr<SnapshotSink>> SimTraffic::accept_snapshot(const Envelope& envelope) {
  if (host_.is_impostor())
    return Errc::store_mismatch;  // Its own checks know no committed entries.
  auto sink = engine_->accept_snapshot(envelope);
  // A capture can copy a whole database. Only a sender that cannot ask for a ticket may waste one.
  const bool is_refused = !sink && sink.error() == Errc::overloaded;
  world_.expect(!is_refused || world_.marks.excuses(!world_.are_tickets_reliable(),
                                                    "excuse: a fault has cost a ticket"),
                "snapshot admission: host ",
                envelope.from,
                " has captured a snapshot for which host ",
                host_.id(),
                " has no place");
  return sink;
}

std::size_t SimTraffic::slow_chunk_bytes(GroupId group) const {
  const bool is_slow = world_.lasting != nullptr && world_.lasting->slows_snapshots_of(group);
  return is_slow ? 100 + world_.settings.state_padding_bytes / 30 : 0;
}

void SimTraffic::stores_snapshot_content() const {
  require(!host_.runs_witnesses(),
          "witness role: a witness on ",
          host_.id(),
          " stores the content of a snapshot");
}

}  // namespace raftkit::testing
