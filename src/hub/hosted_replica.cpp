#include "hub/hosted_replica.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/quorum.hpp"
#include "hub/catalog.hpp"

namespace raftkit::hub {

// --- life

void HostedReplica::start() {
  sleep_.enter(State::waiting);
  writes_in_bulk_ = driver_->is_new() && driver_->has_been_member();
  founding_.start();
  start_driver();
  // Its turn to wake may come before the first flush, and depends on which members are available.
  report_connections();
}

void HostedReplica::begin_stop(base::UniqueFunction<void()> done) {
  // Without this voter the others could not go on, so there is no point in waiting for them.
  if (driver_->leads() && !has_quorum(Self::excluded))
    return input().begin_stop(std::move(done), driver::Driver::HandOver::skip);
  if (driver_->leads()) wake(WakeCause::caller);
  Replica::begin_stop(std::move(done));
}

void HostedReplica::end_stop() {
  if (has_ended_) return;
  const auto& failure = driver_->life().failure();
  const bool has_failed = failure && *failure != Errc::removed;
  notify_all(NoticeKind::absent, {}, has_failed ? driver::code_of(*failure) : Errc{});
  sleep_.enter(State::ended);
  Replica::end_stop();
  context_.memory.update(held_bytes_, 0);
  peers_.set({}, {}, context_.links);
  metrics_.withdraw();
}

// --- inputs

void HostedReplica::request(base::UniqueFunction<void()> call) {
  writes_in_bulk_ = false;
  sleep_.note_request();
  wake(WakeCause::caller);
  after_requests(std::move(call));
}

driver::Driver& HostedReplica::input() {
  if (!has_ended_) account_memory();
  return Replica::input();
}

void HostedReplica::account_memory() {
  context_.memory.update(held_bytes_, driver_->held_bytes());
  driver_->set_short_of_memory(context_.memory.refuses(held_bytes_));
}

void HostedReplica::after_flush() {
  sleep_.review();  // The members, or the leader, may have changed while it slept.
  if (state() != State::awake || !context_.memory.allows_caches()) driver_->release_memory();
  may_probe_ = may_probe_ && driver_->holds_messages();
  account_memory();
  balancer_.review();
}

void HostedReplica::tick() {
  if (sleep_.tick() && deferred_.empty()) {
    if (driver_->leads()) notify_all(NoticeKind::sleep, driver_->status().last);
    return set_state(State::asleep);
  }
  // A replica that the others ignore still hears their leader, and must learn the reason.
  const bool takes_part = driver_->soft_state().leader && driver_->is_published();
  if (!takes_part && context_.now >= next_introduction_) introduce();
  founding_.tick();
  balancer_.tick();
  Replica::tick();
}

bool HostedReplica::takes(const Envelope& envelope) {
  if (founding_.is_unchecked(envelope.from)) {
    founding_.ask_for_welcome(envelope.from);
    return false;
  }
  if (Peer* peer = peers_.find(envelope.from)) {
    if (std::holds_alternative<HeartbeatRequest>(envelope.message)) peer->has_refused = false;
    set_absent(*peer, false);
  }
  const auto* response = std::get_if<AppendResponse>(&envelope.message);
  if (response != nullptr ? response->rejection.has_value()
                          : std::holds_alternative<HeartbeatResponse>(envelope.message))
    may_probe_ = true;
  if (state() == State::asleep && sleep_.can_sleep_through(envelope)) {
    if (std::holds_alternative<VoteRequest>(envelope.message)) return false;
    sleep_.note_heartbeat();
  } else if (state() != State::awake) {
    wake(WakeCause::peer);
  } else if (!std::holds_alternative<HeartbeatResponse>(envelope.message)) {
    sleep_.note_activity();
  }
  return true;
}

void HostedReplica::on_report(const PeerReport& report) {
  Replica::on_report(report);
  report.moved_to.empty() ? sleep_.review() : sleep_.doubt();
  if (report.state != PeerState::connected || state() != State::asleep || !driver_->leads()) return;
  // The leader has fallen asleep without a follower, which may be too far behind to know it.
  const RaftStatus status = driver_->status();
  for (const ProgressStatus& follower : status.progress) {
    if (follower.match < status.last && peers_.host_of(follower.node) == report.peer)
      sleep_.doubt();
  }
}

/// Founding a group takes several writes in a row, and no caller waits for them.
void HostedReplica::write(PersistBatch batch) {
  writes_in_bulk_ = writes_in_bulk_ && !driver_->is_published();
  const bool waits = writes_in_bulk_ && context_.wake_queue.waiting() > context_.options.max_waking;
  submit(std::move(batch), waits ? LogJobs::Urgency::in_bulk : LogJobs::Urgency::this_turn);
}

// --- the other members

void HostedReplica::set_absent(Peer& peer, bool is_absent) {
  if (std::exchange(peer.is_absent, is_absent) != is_absent) report_connection(peer);
}

Result<void> HostedReplica::check_new_host(NodeId host) const {
  for (const Peer& peer : peers_.all()) {
    if (context_.links.is_single_node(peer.host.node))
      return Error(Errc::not_supported, "member " + to_string(peer.member) + " runs on no host");
  }
  if (member_on(*driver_->membership(), host) == nullptr) return {};
  return Error(Errc::already_exists, "host " + to_string(host) + " has a member of this group");
}

bool HostedReplica::is_available(NodeId member) const {
  const Peer* peer = peers_.find(member);
  if (peer == nullptr || !peer->is_connected) return false;
  if (peer->has_refused && !driver_->soft_state().leader) return false;
  return context_.links.is_heard(peer->host.node) || context_.links.is_single_node(peer->host.node);
}

bool HostedReplica::has_quorum(Self self) const {
  return core::is_quorum(*driver_->membership(), [&](NodeId voter) {
    return voter == member() ? self == Self::included : is_available(voter);
  });
}

bool HostedReplica::works(NodeId member) const {
  const Links& links = context_.links;
  const bool can_write = member == this->member()
                             ? !links.says_cannot_write()
                             : is_available(member) && !links.cannot_write(peers_.host_of(member));
  return can_write && driver_->reports().health_of(member).works();
}

/// A host's beats do not tell a full disk from a hung one, and only a leader gets the reports that
/// do. A replica with room must not refuse a command for a lack that is not certain.
bool HostedReplica::needs_full_voter() const {
  const bool is_full = context_.log.full().has_value();
  const auto has_room = [&](NodeId voter) {
    if (voter == member()) return !is_full;
    const bool may_be_full =
        is_full || driver_->reports().health_of(voter).error == Errc::out_of_space;
    return is_available(voter) &&
           !(may_be_full && context_.links.cannot_write(peers_.host_of(voter)));
  };
  return !core::is_quorum(*driver_->membership(), has_room) && has_quorum(Self::included);
}

// --- waking. SleepPolicy has the rules.

void HostedReplica::set_state(State state) {
  sleep_.enter(state);
  if (state == State::asleep) driver_->on_sleep();
  static_cast<void>(input());
}

void HostedReplica::on_gap(NodeId host) {
  for (Peer& peer : peers_.all()) {
    if (peer.host.node != host) continue;
    peer.has_refused = false;
    set_absent(peer, false);
    sleep_.doubt();
    // If `sleep` was lost, this follower would wait for heartbeats in vain, and then campaign.
    if (state() == State::awake && driver_->soft_state().leader == peer.member)
      notify(peer.member, NoticeKind::wake);
  }
}

void HostedReplica::take_turn() {
  const bool is_hopeless =
      !driver_->soft_state().leader && sleep_.may_stay_asleep() && driver_->is_idle();
  if (is_hopeless && !peers_.strangers().empty()) introduce();  // One of them may be the leader.
  is_hopeless ? set_state(State::asleep) : wake(WakeCause::queue);
}

void HostedReplica::wake(WakeCause cause) {
  sleep_.note_activity();
  if (state() == State::awake || state() == State::ended) return;
  set_state(State::awake);
  const auto leader = driver_->soft_state().leader;
  if (driver_->leads()) return notify_all(NoticeKind::wake);
  if (leader) wake_as_follower(*leader, cause);
  if (driver_->soft_state().leader) return;
  introduce();
  // The replica that wakes another one may be campaigning already.
  if (cause == WakeCause::queue || cause == WakeCause::caller) seek_leader();
}

void HostedReplica::wake_as_follower(NodeId leader, WakeCause cause) {
  const RaftOptions& options = driver_->options().raft;
  const bool is_leader_gone = !sleep_.may_stay_asleep();
  if (is_leader_gone && options.lease_reads == LeaseReads::off) {
    driver_->failover().abandon_leader();
    if (cause == WakeCause::caller && !balancer_.ranks_first())
      driver_->failover().campaign_early(driver::Failover::FirstCampaign::after_jitter);
    return;
  }
  if (cause != WakeCause::leader) notify(leader, NoticeKind::wake);
  // Two ticks can fall between two beats. With those before the sleep, they could use up a short
  // timeout before the woken leader's first heartbeat.
  constexpr std::uint64_t ticks_between_beats = 2;
  const std::uint64_t silence = context_.links.silent_ticks(peers_.host_of(leader));
  if (silence <= ticks_between_beats) return;
  // Without the missed ticks, the election timeout would begin only now. With more than the
  // leader's host was silent for, the follower could break the promise that a lease rests on.
  const std::uint64_t missed =
      std::min({silence, sleep_.missed_ticks(), std::uint64_t{options.election_timeout_ticks} + 1});
  for (std::uint64_t tick = 0; tick < missed; ++tick)
    driver_->tick();
}

/// The available voter with the highest rank campaigns at once, and the others only vote. So each
/// group holds one election. If that fails, the election timeout remains.
void HostedReplica::seek_leader() {
  if (founding_.maybe_postpone_campaign()) return;
  // Only pre-votes that loyal voters ignore cannot disturb a leader that this replica has missed.
  const RaftOptions& options = driver_->options().raft;
  if (options.pre_vote && options.check_quorum && balancer_.ranks_first() &&
      has_quorum(Self::included))
    input().failover().campaign_early(driver::Failover::FirstCampaign::now);
}

}  // namespace raftkit::hub
