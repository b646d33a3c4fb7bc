#include "hub/replica.hpp"

#include <algorithm>
#include <utility>

#include "base/random.hpp"

namespace raftkit::hub {

// --- life

void Replica::start() {
  context_.wake_queue.woke(group_);
  start_driver();
}

void Replica::start_driver() {
  input().start();
  if (const auto& full = context_.log.full()) driver_->log_is_full(*full);
}

void Replica::restart(const driver::Recovered& recovered) {
  driver::DriverOptions options = driver_->options();
  options.incarnation = base::Random(options.incarnation).next();
  auto next = driver::Driver::create(options, recovered, *this, metrics_);
  if (!next) return input().fail(next.error());
  const auto before = std::exchange(driver_, *std::move(next));
  for (Peer& peer : peers_.all())
    peer.is_connected = false;
  start_driver();
  driver_->repairs().succeed(before->repairs());
  before->end_stop();
}

void Replica::end_stop() {
  if (std::exchange(has_ended_, true)) return;
  context_.wake_queue.fell_asleep(group_);
  driver_->end_stop();
  while (!deferred_.empty())
    run_oldest();
  context_.alarms.cancel(group_, alarm_);
  context_.outbox.drop(group_);
  context_.snapshots.drop(group_);
  context_.fetches.drop(group_);
  context_.fetches.ended(std::exchange(pending_fetches_, 0));
}

// --- requests and reports

void Replica::after_requests(base::UniqueFunction<void()> call) {
  // Only the driver has limits and timeouts for requests, so not too many may wait here.
  constexpr std::size_t most_deferred = 16'384;
  if (has_ended_) return call();
  static_cast<void>(input());
  if (deferred_.empty() && requests_ < context_.options.requests_per_turn) {
    ++requests_;
    return call();
  }
  deferred_.push_back(std::move(call));
  if (deferred_.size() > most_deferred) run_oldest();
}

void Replica::run_oldest() {
  auto call = std::move(deferred_.front());
  deferred_.pop_front();
  ++requests_;
  call();
}

driver::Driver& Replica::input() {
  if (!has_ended_ && !std::exchange(is_due_, true)) context_.due.push_back(group_);
  return *driver_;
}

void Replica::fetched(FetchId id, Result<std::vector<Entry>> entries) {
  if (has_ended_) return;
  --pending_fetches_;
  context_.fetches.ended(1);
  input().fetched(id, std::move(entries));
}

// --- the hub's inputs

void Replica::flush() {
  if (!is_due_ || has_ended_) return;
  while (!deferred_.empty() && requests_ < context_.options.requests_per_turn)
    run_oldest();
  do {
    report_connections();
    driver_->flush();
  } while (has_new_peers_);
  after_flush();
  requests_ = 0;
  is_due_ = false;
  if (!deferred_.empty()) static_cast<void>(input());
  ports_.flushed();
}

void Replica::receive(Envelope&& envelope, StoreId store) {
  const NodeId sender = sender_of(envelope);
  if (driver_->is_fenced(sender, envelope.term) || !peers_.note_sender(sender, envelope.from))
    return;
  envelope.from = sender;
  envelope.to = member();
  envelope.from_member = envelope.to_member = {};
  if (takes(envelope)) input().receive(std::move(envelope), store);
}

// --- connections

void Replica::on_report(const PeerReport& report) {
  for (Peer& peer : peers_.all()) {
    if (peer.host.node != report.peer) continue;
    if (report.state == PeerState::connected) {
      peer.is_connected = false;  // the same connection may be reported again, with a move
      report_connection(peer);
      continue;
    }
    // Only single Nodes refuse a member when it connects, and they know only group 0. A copy
    // of a host is refused as a whole.
    if (report.state == PeerState::rejected && group_ != GroupId{0} &&
        report.error != Errc::duplicate_member)
      continue;
    // Sleeping followers must not all campaign at once. They wake from the queue.
    if (report.state == PeerState::refused && state() != State::awake) continue;
    if (report.state == PeerState::connecting || report.state == PeerState::disconnected)
      peer.is_connected = false;
    PeerReport forwarded = report;
    forwarded.peer = peer.member;
    // A sleeping follower has nothing to do about it, and there may be thousands.
    (state() == State::awake || driver_->leads() ? input() : *driver_).on_peer(forwarded);
  }
}

void Replica::report_connections() {
  if (!std::exchange(has_new_peers_, false)) return;
  for (Peer& peer : peers_.all())
    report_connection(peer);
}

/// To the driver, a member is connected if its host is, and if it runs there.
void Replica::report_connection(Peer& peer) {
  const PeerReport* connection = context_.links.connection(peer.host.node);
  const bool is_carried = group_ == GroupId{0} || !context_.links.is_single_node(peer.host.node);
  const bool is_connected = connection != nullptr && is_carried && !peer.is_absent;
  if (is_connected == std::exchange(peer.is_connected, is_connected)) return;
  PeerReport report = is_connected ? *connection : PeerReport{{}, PeerState::disconnected};
  report.peer = peer.member;
  input().on_peer(report);
}

// --- catching followers up

void Replica::start_fetch(const FetchRequest& request) {
  ++pending_fetches_;
  ports_.read_entries(request);
}

void Replica::start_transfer(const SnapshotSlots::Wish& wish) {
  const auto current = driver_->state_to_capture();
  // While the wish was waiting, the follower may have caught up from the log.
  const RaftStatus status = driver_->status();
  const auto follower = std::ranges::find(status.progress, wish.member, &ProgressStatus::node);
  const bool is_needed = follower != status.progress.end() &&
                         follower->match < driver_->retention().offered().last.index;
  // A damaged member may have been removed, and its host is then unknown.
  const bool is_wanted = wish.term == driver::kRepairTerm ? status.membership->contains(wish.member)
                                                          : is_needed && status.term == wish.term;
  if (!current || !is_wanted) {
    static_cast<void>(context_.snapshots.end(wish.host));
    return input().snapshot_sent(wish.member, Errc::not_leader);
  }
  // The snapshot that the core asked for may have been replaced while the wish was waiting.
  const SnapshotRequest newest{driver_->retention().offered()};
  Envelope request{group_, member(), wish.member, wish.term, newest};
  address_hosts(request);
  driver_->set_capturing(true);
  ports_.open_snapshot(std::move(request), *current);
}

// --- what the driver asks for

void Replica::send(std::span<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    address_hosts(envelope);
    context_.outbox.add(std::move(envelope));
  }
}

void Replica::membership_changed(const MembershipPtr& membership, std::vector<PeerAddress> peers) {
  peers_.set(*membership, std::move(peers), context_.links);
  // The transport reads this node's own addresses from the membership of group 0.
  if (group_ == GroupId{0}) context_.links.touch();
  has_new_peers_ = true;
  ports_.status_changed();
}

void Replica::submit(PersistBatch&& batch, LogJobs::Urgency urgency) {
  ++pending_writes_;
  batch.group = group_;
  context_.log.write(std::move(batch), urgency);
}

void Replica::send_snapshot(Envelope request, const SnapshotMeta& /*current*/) {
  const bool is_voter = driver_->membership()->is_voter(request.to);
  context_.snapshots.add({group_, peers_.host_of(request.to), request.to, request.term, is_voter});
}

void Replica::address_hosts(Envelope& envelope) const {
  envelope.group = group_;
  const NodeId from = std::exchange(envelope.from, context_.options.self);
  const NodeId to = std::exchange(envelope.to, peers_.host_of(envelope.to));
  if (from != envelope.from) envelope.from_member = from;
  if (to != envelope.to) envelope.to_member = to;
}

}  // namespace raftkit::hub
