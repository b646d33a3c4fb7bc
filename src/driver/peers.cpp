// Other nodes: which callers this node lets in, which members it connects to, and what it sends.
#include <algorithm>
#include <span>
#include <utility>

#include "base/founders.hpp"
#include "driver/driver.hpp"
#include "driver/peers/era.hpp"
#include "driver/recovery.hpp"

namespace raftkit::driver {

// --- who they are

Result<void> Driver::admit(const Introduction& peer) {
  if (is_another(peer.node, peer.store)) {
    // A sleeping group gets no ticks that would end this.
    if (!options_.is_hosted)
      refuses_directory_until_ =
          now_ + kTimeoutsBetweenCalls * options_.raft.election_timeout_ticks;
    return Error(Errc::store_mismatch,
                 describe_mismatch(*membership()->find(peer.node), peer.store));
  }
  if (peer.founding_digest != 0 && peer.founding_digest != membership()->founding_digest &&
      base::may_be_rival(*membership(), peer.node)) {
    return Error(
        Errc::cluster_mismatch,
        "members " + to_string(peer.node) + " and " + to_string(options_.raft.id) +
            " were founded with different members or roles, and refuse each other. Give "
            "all initial members the same bootstrap, and replace those that had a wrong one");
  }
  // A caller that knows more of the members than this node may have joined since, or moved. It may
  // be the leader, and only the leader can bring this node up to date: let it in. One that knows
  // less has left. [thesis §4.1]
  if (peer.knows_up_to > dispatched_.last.index) {
    strangers_.note(peer, *membership());
    // A learner neither leads nor campaigns, so a LogRepair hears of it only here. Only a host's
    // introduction has a term, and has passed the fence against an earlier era.
    if (peer.is_host || era_of(node_.term()) == 0) repairs_.note_newcomer(peer.node);
    return {};
  }
  // In answer to our call, a stranger need not introduce itself again.
  if (membership()->contains(peer.node) || strangers_.contains(peer.node)) return {};
  return Error(Errc::peer_not_found,
               "member " + to_string(peer.node) + " does not belong to this cluster");
}

bool Driver::is_fenced(NodeId sender, Term term) const {
  const std::uint64_t era = era_of(node_.term());
  // A LogRepair chooses its sources among the members, and the callers that have passed this fence.
  if (era_of(term) >= era || (term == kRepairTerm && repairs_.lacks_entries())) return false;
  // Until the survivor has replayed its log, its membership still lists the old replicas.
  return !membership()->contains(sender) ||
         (era_of(dispatched_.last.term) < era && dispatched_.last.index < status().commit);
}

bool Driver::is_another(NodeId node, StoreId store) const {
  const Member* member = membership()->find(node);
  return member != nullptr && member->store != StoreId{0} && member->store != store;
}

void Driver::on_peer(const PeerReport& report) {
  switch (report.state) {
    case PeerState::connecting:
      contacts_.disconnected(report.peer);
      break;
    case PeerState::connected:
      contacts_.connected(report, *membership());
      snapshot_sends_.connected(report.peer);
      break;
    case PeerState::disconnected:
      contacts_.disconnected(report.peer);
      node_.report_disconnected(report.peer);
      proposals_.on_disconnected(report.peer);
      writes_.drop_withheld(report.peer);
      outgoing_.on_disconnected(report.peer);
      break;
    case PeerState::refused:
      break;
    case PeerState::rejected:
      on_rejected(report);
      break;
    case PeerState::dropping:
      node_.report_unreachable(report.peer);
      break;
  }
  if (report.state == PeerState::connected || report.state == PeerState::disconnected)
    reports_.on_connection(report.peer);
  // The peer learns what is committed here before it can win an election without that. A voter that
  // follows another leader tells it when it is asked for its vote. (H5)
  const bool will_be_asked = membership()->is_voter(options_.raft.id) &&
                             soft_state().leader.value_or(report.peer) != report.peer;
  if (report.state == PeerState::connected && !options_.is_hosted && term() > kBootstrap.term &&
      !will_be_asked)
    reports_.send(report.peer, bare_report());
  failover_.on_peer(report);
}

void Driver::announce(const MembershipPtr& membership) {
  auto peers = strangers_.announce(membership);
  if (!peers) return;
  // A member that is removed learns of it from the commit index, before its connection ends.
  send_outgoing(Outgoing::Urgency::commit_index);
  contacts_.members_are(*membership);
  ports_.membership_changed(membership, *std::move(peers));
}

void Driver::settle_strangers() {
  if (strangers_.is_empty()) return;
  strangers_.forget_up_to(dispatched_.last.index);
  announce(strangers_.announced());
}

// --- what is sent

void Driver::send_now(std::vector<Envelope>& envelopes) {
  for (Envelope& envelope : envelopes) {
    // The core passes reads of other nodes on. Transports carry only what a node says itself; the
    // node that asked will ask again.
    if (envelope.from != options_.raft.id) continue;
    if (const auto* snapshot = std::get_if<SnapshotRequest>(&envelope.message)) {
      if (!snapshot_sends_.begin(envelope.to)) continue;
      // A damaged leader has no state to send, but the follower may have got one for a repair of
      // its own. It answers this append with its commit index.
      if (repairs_.is_damaged())
        outgoing_.add(
            {{}, envelope.from, envelope.to, envelope.term, AppendRequest{kBootstrap, {}, {}}});
      // What is sent may be newer, but that is where the core goes on.
      retention_.schedule().transfer_started(envelope.to, snapshot->snapshot.last.index);
      ports_.send_snapshot(std::move(envelope), dispatched_);
    } else if (writes_.must_wait(envelope)) {
      writes_.withhold(std::move(envelope));
    } else if (payload_limits_.concerns(envelope)) {
      payload_limits_.send(std::move(envelope));
    } else {
      outgoing_.add(std::move(envelope));
    }
  }
}

void Driver::answer(const Envelope& request, Message response) {
  std::vector<Envelope> envelopes;
  envelopes.emplace_back(
      request.group, options_.raft.id, request.from, node_.term(), std::move(response));
  send_now(envelopes);
}

/// A leader hears from the learner anyway. Any other node asks it, and needs no help from the
/// leader or the transport.
void Driver::ask_for_progress(NodeId learner) {
  reports_.ask(learner);
  if (soft_state().role != Role::follower || !soft_state().leader) return;
  std::vector<Envelope> question;
  question.push_back(progress_question(term()).between(options_.raft.id, learner));
  send_now(question);
}

void Driver::send_due() {
  using Urgency = Outgoing::Urgency;
  if (!leads() || !life_.takes_requests()) return send_outgoing(Urgency::commit_index);
  send_outgoing(writes_.is_idle() ? Urgency::entries : Urgency::immediate);
  if (outgoing_.take_alarm_request()) ports_.set_alarm(Outgoing::kLongestWaitMilliseconds);
}

void Driver::send_outgoing(Outgoing::Urgency least) {
  outgoing_.take(least, [this](std::span<Envelope> ready) {
    if (life_.failure()) return;
    metrics_.add(CounterMetric::messages_sent, ready.size());
    reports_.attach(ready);
    ports_.send(ready);
  });
}

void Driver::send_after_write(std::vector<Envelope>& envelopes) {
  const auto is_for_peer = [this](const Envelope& each) { return each.to != options_.raft.id; };
  auto own = std::ranges::find_if_not(envelopes, is_for_peer);
  // stable_partition() allocates, even if it has nothing to move.
  if (std::any_of(own, envelopes.end(), is_for_peer))
    own = std::stable_partition(own, envelopes.end(), is_for_peer);
  const std::span<Envelope> to_peers(envelopes.begin(), own);
  if (!to_peers.empty()) {
    metrics_.add(CounterMetric::messages_sent, to_peers.size());
    reports_.attach(to_peers);
    ports_.send(to_peers);
  }
  for (auto at = own; at != envelopes.end(); ++at)
    step(std::move(*at));
}

/// A log that is compacted to its end has no entries either, but its members have published
/// themselves.
bool Driver::awaits_founders(const Envelope& envelope) {
  const bool is_vote = std::holds_alternative<VoteRequest>(envelope.message) ||
                       std::holds_alternative<VoteResponse>(envelope.message);
  if (!is_vote || !options_.awaits_all_founders) return false;
  const RaftStatus log = status();
  const auto has_run = [](const Member& each) { return each.store != StoreId{0}; };
  return log.first > log.last && std::ranges::none_of(membership()->members, has_run) &&
         founders_.bars(envelope, *membership(), last_entry());
}

}  // namespace raftkit::driver
