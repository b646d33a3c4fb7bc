// The inputs of a replica, and its part of a turn.
#include "hub/replica.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "hub/catalog.hpp"

namespace raftkit::hub {

// --- life

void Replica::start() {
  set_state(context_.options.is_shared ? State::waiting : State::awake);
  is_founding_ = driver_->is_new() && driver_->has_been_member();
  first_term_ = driver_->term();
  input().start();
  if (const auto& full = context_.log.full()) driver_->log_is_full(*full);
  // Its turn to wake may come before the first flush, and depends on which members are available.
  if (context_.options.is_shared) report_connections();
}

void Replica::begin_stop(base::UniqueFunction<void()> done) {
  using HandOver = driver::Driver::HandOver;
  if (context_.options.is_shared && leads()) {
    // Without this voter the others could not go on, so there is no point in waiting for them.
    if (!has_quorum(Self::excluded)) return input().begin_stop(std::move(done), HandOver::skip);
    wake(Cause::caller);
  }
  input().begin_stop(std::move(done));
}

void Replica::end_stop() {
  if (state() == State::ended) return;
  notify_all(NoticeKind::absent);
  set_state(State::ended);
  driver_->end_stop();
  while (!deferred_.empty())
    run_oldest();
  context_.alarms.cancel(group_, alarm_);
  context_.memory.update(held_bytes_, 0);
  context_.outbox.drop(group_);
  context_.snapshots.drop(group_);
  context_.fetches.drop(group_);
  context_.fetches.ended(std::exchange(pending_fetches_, 0));
  if (!context_.options.is_shared) return;
  peers_.set({}, {}, context_.links);
  metrics_.withdraw();
}

// --- requests and reports

void Replica::request(base::UniqueFunction<void()> call) {
  is_founding_ = false;
  wake(Cause::caller);
  after_requests(std::move(call));
}

void Replica::after_requests(base::UniqueFunction<void()> call) {
  if (state() == State::ended) return call();
  static_cast<void>(input());
  deferred_.empty() && requests_ < context_.options.requests_per_turn ? run(call)
                                                                      : defer(std::move(call));
}

void Replica::run(base::UniqueFunction<void()>& call) {
  ++requests_;
  call();
}

/// Only the driver has limits and timeouts for requests, so not too many may wait here.
void Replica::defer(base::UniqueFunction<void()> call) {
  constexpr std::size_t most_deferred = 16'384;
  deferred_.push_back(std::move(call));
  if (deferred_.size() > most_deferred) run_oldest();
}

void Replica::run_oldest() {
  auto call = std::move(deferred_.front());
  deferred_.pop_front();
  run(call);
}

driver::Driver& Replica::input() {
  if (state() == State::ended) return *driver_;
  if (!std::exchange(is_due_, true)) context_.due.push_back(group_);
  if (context_.options.is_shared) account_memory();
  return *driver_;
}

void Replica::account_memory() {
  context_.memory.update(held_bytes_, driver_->held_bytes());
  driver_->set_short_of_memory(context_.memory.refuses(held_bytes_));
}

void Replica::fetched(FetchId id, Result<std::vector<Entry>> entries) {
  if (state() == State::ended) return;
  --pending_fetches_;
  context_.fetches.ended(1);
  input().fetched(id, std::move(entries));
}

Result<void> Replica::check_new_host(NodeId host) const {
  if (!context_.options.is_shared) return Error(Errc::not_supported, "the node runs on no host");
  for (const Peer& peer : peers_.all()) {
    if (context_.links.is_single_node(peer.host.node))
      return Error(Errc::not_supported, "member " + to_string(peer.member) + " runs on no host");
  }
  if (member_on(*driver_->membership(), host) == nullptr) return {};
  return Error(Errc::already_exists, "host " + to_string(host) + " has a member of this group");
}

// --- the hub's inputs

void Replica::flush() {
  if (!is_due_ || state() == State::ended) return;
  while (!deferred_.empty() && requests_ < context_.options.requests_per_turn)
    run_oldest();
  do {
    report_connections();
    driver_->flush();
  } while (has_new_peers_);
  if (context_.options.is_shared) {
    sleep_.review();  // the members, or the leader, may have changed while it slept
    if (state() != State::awake || !context_.memory.allows_caches()) driver_->release_memory();
    account_memory();
    if (std::exchange(has_new_status_, false)) note_rank();
  }
  requests_ = 0;
  is_due_ = false;
  if (!deferred_.empty()) static_cast<void>(input());
  ports_.flushed();
}

void Replica::tick() {
  if (context_.options.is_shared) {
    if (sleep_.tick() && deferred_.empty()) return fall_asleep();
    // A replica that the others ignore still hears their leader, and must learn the reason.
    const bool takes_part = driver_->soft_state().leader && driver_->is_published();
    if (!takes_part && context_.now >= next_introduction_) introduce();
    tick_founding();
    constexpr std::uint32_t pause_timeouts = 3;
    if (const auto successor = needed_successor()) hand_over(*successor, pause_timeouts);
  }
  input().tick();
}

void Replica::receive(Envelope envelope, StoreId store) {
  const NodeId sender = sender_of(envelope);
  if (driver_->is_fenced(sender, envelope.term) || !peers_.note_sender(sender, envelope.from))
    return;
  if (is_unchecked(sender)) return ask_for_welcome(sender);
  envelope.from = sender;
  envelope.to = member();
  envelope.from_member = envelope.to_member = {};
  if (Peer* peer = peers_.find(sender)) {
    if (std::holds_alternative<HeartbeatRequest>(envelope.message)) peer->has_refused = false;
    set_absent(*peer, false);
  }
  if (state() == State::asleep && sleep_.can_sleep_through(envelope)) {
    if (std::holds_alternative<VoteRequest>(envelope.message)) return;
    sleep_.note_heartbeat();
  } else if (state() != State::awake) {
    wake(Cause::peer);
  } else if (!std::holds_alternative<HeartbeatResponse>(envelope.message)) {
    sleep_.note_activity();
  }
  input().receive(std::move(envelope), store);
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
    // Only single Nodes refuse a member when it connects, and they know only group 0.
    if (report.state == PeerState::rejected && group_ != GroupId{0}) continue;
    // Sleeping followers must not all campaign at once. They wake from the queue.
    if (report.state == PeerState::refused && state() != State::awake) continue;
    if (report.state == PeerState::connecting || report.state == PeerState::disconnected)
      peer.is_connected = false;
    PeerReport forwarded = report;
    forwarded.peer = peer.member;
    // A sleeping follower has nothing to do about it, and there may be thousands.
    (state() == State::awake || leads() ? input() : *driver_).on_peer(forwarded);
  }
  report.moved_to.empty() ? sleep_.review() : sleep_.doubt();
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

void Replica::set_absent(Peer& peer, bool is_absent) {
  if (std::exchange(peer.is_absent, is_absent) != is_absent) report_connection(peer);
}

// --- catching followers up

void Replica::start_fetch(const FetchRequest& request) {
  ++pending_fetches_;
  ports_.fetch(request);
}

void Replica::start_transfer(const SnapshotSlots::Wish& wish) {
  const auto current = driver_->state_to_capture();
  // While the wish was waiting, the follower may have caught up from the log.
  const RaftStatus status = driver_->status();
  const auto follower = std::ranges::find(status.progress, wish.member, &ProgressStatus::node);
  const bool is_needed = follower != status.progress.end() &&
                         follower->match < driver_->retention().offered().last.index;
  const bool is_wanted =
      wish.term == driver::kRepairTerm || (is_needed && status.term == wish.term);
  if (!current || !is_wanted) {
    static_cast<void>(context_.snapshots.end(wish.host));
    return input().snapshot_sent(wish.member, Errc::not_leader);
  }
  // The snapshot that the core asked for may have been replaced while the wish was waiting.
  const SnapshotRequest newest{driver_->retention().offered()};
  ports_.send_snapshot(between_hosts({group_, member(), wish.member, wish.term, newest}), *current);
}

Envelope Replica::between_hosts(Envelope envelope) const {
  envelope.group = group_;
  const NodeId from = std::exchange(envelope.from, context_.options.self);
  const NodeId to = std::exchange(envelope.to, peers_.host_of(envelope.to));
  if (from != envelope.from) envelope.from_member = from;
  if (to != envelope.to) envelope.to_member = to;
  return envelope;
}

}  // namespace raftkit::hub
