#include "driver/reports/report_exchange.hpp"

#include <algorithm>
#include <utility>

#include "base/random.hpp"
#include "driver/leadership/leader_handover.hpp"
#include "driver/log/log_retention.hpp"
#include "driver/repair/repairs.hpp"

namespace raftkit::driver {

namespace {

/// The disk of node 2 is full for a moment, and then its link to the leader is cut. If the leader's
/// disk hangs later, the old report must not keep nodes 2 and 3 from replacing it. (C6)
void outdate(ReportExchange::Known& known, const DriverState& leader) {
  constexpr std::uint64_t silent_timeouts = 3;
  if (!known.health.cannot_write() ||
      leader.now() <
          known.heard_at + silent_timeouts * leader.options().raft.election_timeout_ticks)
    return;
  known.health.error = known.health.has_state() ? Errc::timed_out : Errc::damaged;
  if (known.health.has_state()) known.health.condition = Condition::busy;
}

}  // namespace

ReportExchange::ReportExchange(const DriverState& state, const Needs& needs)
    : state_(state),
      checks_(needs.checks),
      sends_(needs.sends),
      handover_(needs.handover),
      repairs_(needs.repairs),
      results_(needs.results),
      retention_(needs.retention),
      probation_(needs.probation),
      listener_(needs.listener),
      ports_(needs.ports),
      clock_offset_(1 + base::Random(~state.options().incarnation).next() / 4) {}

ReportExchange::Peer& ReportExchange::peer_of(NodeId id) {
  constexpr std::size_t most_strangers = 16;
  const auto found = std::ranges::find(peers_, id, &Peer::id);
  if (found != peers_.end()) return *found;
  const auto is_stranger = [this](const Peer& each) {
    return !state_.membership()->contains(each.id);
  };
  if (std::cmp_greater_equal(std::ranges::count_if(peers_, is_stranger), most_strangers))
    peers_.erase(std::ranges::find_if(peers_, is_stranger));
  return peers_.emplace_back(Peer{.id = id, .awaited_since = last_stamp_ + 1});
}

std::uint64_t ReportExchange::clock_microseconds() const {
  return clock_offset_ + ports_.now() / 1'000;
}

// --- when a report is due

void ReportExchange::await(Peer& peer, Awaited awaited) const {
  if (awaited == Awaited::echo && peer.awaited != Awaited::none) return;
  peer.awaited = awaited;
  peer.awaited_since = last_stamp_ + 1;
}

void ReportExchange::ask(NodeId peer) {
  await(peer_of(peer), Awaited::echo);
}

void ReportExchange::renew() {
  for (Peer& peer : peers_)
    await(peer, Awaited::confirmation);
}

void ReportExchange::on_members_changed() {
  const auto leader = state_.soft_state().leader;
  std::erase_if(peers_, [&](const Peer& each) {
    return !state_.membership()->contains(each.id) && each.id != leader;
  });
  renew();
  review_settings();
}

void ReportExchange::on_connection(NodeId id) {
  const auto peer = std::ranges::find(peers_, id, &Peer::id);
  if (peer == peers_.end()) return;
  await(*peer, Awaited::confirmation);
  if (!state_.is_connected(id)) peer->committed.reset();
  peer->round_trip_microseconds = kUnmeasured;
  peer->silent_ticks = 0;
  if (!peer->known || !state_.is_connected(id)) return;
  // It may have been rolled back to a release that sends no reports.
  peer->forget_at = state_.now() + state_.options().raft.election_timeout_ticks;
  if (peer->known->health.condition == Condition::failed) peer->known->health = {};
}

void ReportExchange::tick() {
  const auto leader = state_.soft_state().leader;
  // The next leader may run a release that sends no reports.
  if (!leader || leader_term_ < state_.term()) own_snapshot_ = {};
  if (leader_term_ < state_.term()) timeout_factor_ = 1;
  const MemberHealth health = health_of(state_.options().self.id);
  if (health.condition != told_.condition) renew();
  const bool has_news =
      health.applied != told_.applied || health.awaits_snapshot != told_.awaits_snapshot;
  told_ = health;
  if (state_.leads()) tick_leader();
  awaits_first_report_ = false;
  for (Peer& peer : peers_) {
    if (has_news && peer.id == leader && !is_unchecked(peer)) peer.is_update_due = true;
    if (!peer.known) note_silence(peer);
    if (peer.forget_at == 0 || state_.now() < peer.forget_at) continue;
    peer.forget_at = 0;
    if (state_.is_connected(peer.id)) forget(peer);
  }
}

void ReportExchange::note_silence(Peer& peer) {
  if (is_unchecked(peer)) {
    if (state_.now() % state_.options().raft.election_timeout_ticks == 0) peer.is_update_due = true;
    return;
  }
  awaits_first_report_ = true;
  if (std::exchange(peer.is_heard_without_report, false)) ++peer.silent_ticks;
  if (is_unchecked(peer))
    ports_.own().observe_health({HealthReport::Kind::peer_unchecked, {}, peer.id});
}

bool ReportExchange::is_unchecked(const Peer& peer) const {
  return !peer.known && peer.silent_ticks > state_.options().raft.election_timeout_ticks;
}

/// If it does send reports, its next message has one, and is judged anew.
void ReportExchange::forget(Peer& peer) {
  peer.known.reset();
  peer.silent_ticks = 0;
  peer.is_ignored = false;
  review_settings();
}

void ReportExchange::tick_leader() {
  const bool measures = state_.now() % state_.options().raft.election_timeout_ticks == 0;
  constexpr std::uint64_t timeouts_without_bytes = 30;
  const std::uint64_t patience =
      timeouts_without_bytes * state_.options().raft.election_timeout_ticks;
  const bool prepares_snapshot = retention_.is_snapshot_awaited() && retention_.files().is_saving();
  std::optional<std::uint32_t> longest;
  for (Peer& peer : peers_) {
    const SnapshotNews news{
        sends_.is_on_its_way(peer.id, state_.now(), patience) || prepares_snapshot,
        sends_.lasting_error(peer.id)};
    if (std::exchange(peer.snapshot, news) != news) await(peer, Awaited::confirmation);
    if (measures) await(peer, Awaited::echo);
    if (peer.known) outdate(*peer.known, state_);
    if (peer.round_trip_microseconds != kUnmeasured && state_.membership()->is_voter(peer.id))
      longest = std::max(longest.value_or(0), peer.round_trip_microseconds);
  }
  round_trip_microseconds_ = longest.value_or(round_trip_microseconds_);
  const LeaderHandover& own = handover_;
  if (own.is_blocked() == knows_blocked_leader() && own.is_replaceable() == is_replaceable_) return;
  blocked_in_ = own.is_blocked() ? std::optional(state_.term()) : std::nullopt;
  is_replaceable_ = own.is_replaceable();
  renew();
}

// --- sending

MemberHealth ReportExchange::health_of(NodeId member) const {
  if (member != state_.options().self.id) {
    const Known* known = find(member);
    return known == nullptr ? MemberHealth{} : known->health;
  }
  const auto with = [this](Condition condition, Errc error) {
    return MemberHealth{state_.applied_index(), condition, error, own_snapshot_.is_on_its_way};
  };
  if (probation_.is_waiting()) return with(Condition::unsound, Errc::history_mismatch);
  const Condition without_disk =
      repairs_.is_damaged() ? Condition::unsound : Condition::cannot_write;
  if (state_.is_log_full()) return with(without_disk, Errc::out_of_space);
  if (handover_.is_log_stalled()) return with(without_disk, Errc::timed_out);
  if (repairs_.is_damaged()) return with(Condition::unsound, Errc::damaged);
  if (own_snapshot_.error != Errc{}) return with(Condition::cannot_catch_up, own_snapshot_.error);
  if (state_.lacks_room()) return with(Condition::busy, Errc::out_of_space);
  if (handover_.is_stalled()) return with(Condition::busy, Errc::timed_out);
  return with(Condition::works, {});
}

MemberReport ReportExchange::describe_self() {
  const DriverOptions& options = state_.options();
  MemberReport report;
  report.stamp = last_stamp_ = std::max(last_stamp_ + 1, clock_microseconds());
  report.term = state_.term();
  report.max_payload_bytes = options.self.settings.max_payload_bytes;
  report.heartbeat_milliseconds = options.tick_milliseconds;
  report.health = health_of(options.self.id);
  if (options.clock != nullptr) report.clock = options.clock->read();
  const Member* published = state_.membership()->find(options.self.id);
  if (published != nullptr &&
      published->settings.promise_milliseconds >= options.self.settings.promise_milliseconds)
    report.lease_nanoseconds = options.lease_nanoseconds;  // S2
  return report;
}

Bytes ReportExchange::compose(Peer& peer, MessageClass carrier) {
  MemberReport report = describe_self();
  // Otherwise the next tick could miss a condition that has come and gone.
  if (std::exchange(told_.condition, report.health.condition) != report.health.condition) renew();
  report.wants_echo = peer.awaited != Awaited::none;
  report.founding_digest = state_.membership()->founding_digest;
  report.members = checks_.members();
  report.results = results_.describe();
  report.has_leader = state_.soft_state().leader.has_value();
  report.has_verdict = probation_.verdict().has_value();
  if (peer.known && peer.known->has_verdict) {
    report.receiver_applied = peer.most_applied;
    const bool may_lead =
        !state_.is_witness() && state_.membership()->is_voter(state_.options().self.id);
    if (may_lead && !report.has_leader) report.last = state_.last_entry();
  }
  if (peer.awaited == Awaited::confirmation) report.history = checks_.history();
  if (state_.leads()) {
    report.leads = true;
    report.is_blocked = knows_blocked_leader();
    report.is_replaceable = knows_replaceable_leader();
    report.round_trip_microseconds = round_trip_microseconds_;
    report.snapshot = peer.snapshot;
    report.lacks_entries = peer.disproved_in == report.term;
  }
  // A bulk message may be overtaken, so it must not use up an echo.
  if (carrier == MessageClass::control) {
    report.echo = std::exchange(peer.owed_echo, 0);
    peer.is_update_due = false;
    peer.told = report.health.condition;
  }
  return encode(report);
}

void ReportExchange::attach(std::span<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    Peer& peer = peer_of(envelope.to);
    if (peer.awaited == Awaited::none && peer.owed_echo == 0 && !peer.is_update_due) continue;
    if (is_unchecked(peer) && !std::exchange(peer.is_update_due, false)) continue;
    const MessageClass carrier = message_class(envelope.message);
    if (carrier == MessageClass::control || peer.awaited == Awaited::confirmation)
      envelope.report = compose(peer, carrier);
  }
}

void ReportExchange::send(NodeId to, SideMessage message) {
  if (state_.life().is_over()) return;
  Envelope envelope = std::move(message).between(state_.options().self.id, to);
  attach({&envelope, 1});
  ports_.send({&envelope, 1});
}

void ReportExchange::send_last_report(const Error& failure) {
  if (state_.options().is_hosted || failure == Errc::removed) return;
  MemberReport report = describe_self();
  report.health.condition = Condition::failed;
  report.health.error = code_of(failure);
  report.failure = failure.message();
  send_to_all(report);
}

void ReportExchange::send_contest() {
  MemberReport report = describe_self();
  report.contests = true;
  send_to_all(report);
}

void ReportExchange::send_to_all(const MemberReport& report) {
  std::vector<Envelope> envelopes;
  for (const Peer& peer : peers_) {
    if (!peer.known) continue;
    envelopes.emplace_back(bare_report().between(state_.options().self.id, peer.id)).report =
        encode(report);
  }
  if (!envelopes.empty()) ports_.send(envelopes);
}

// --- receiving

bool ReportExchange::judge(const Envelope& envelope) {
  constexpr std::uint64_t longest_overtaking = std::uint64_t{1} << 32U;  // in microseconds
  Peer& peer = peer_of(envelope.from);
  if (envelope.report.empty()) {
    peer.is_heard_without_report = true;
    const bool is_older_release = peer.newest_stamp == 0;
    if (peer.is_ignored && is_older_release && peer.disproved_in != state_.term()) forget(peer);
    return !peer.is_ignored;
  }
  const auto report = decode_report(envelope.report);
  if (!report) return false;
  if (report->contests) {
    if (!probation_.verdict())
      listener_.contest(
          peer.id, "member " + to_string(peer.id) + " has met another history of this cluster");
    return false;
  }
  // The difference wraps for a newer report. The stamps of another process are far away.
  if (peer.newest_stamp - report->stamp < longest_overtaking) return !peer.is_ignored;
  peer.newest_stamp = report->stamp;
  peer.forget_at = 0;
  if (report->health.condition == Condition::failed) {
    on_failed(peer.id, {report->health.error, report->failure});
    return false;
  }
  const auto* heartbeat = std::get_if<HeartbeatRequest>(&envelope.message);
  if (heartbeat != nullptr && checks_.finds_own_loss(peer.id, *report, heartbeat->commit))
    return false;
  if (const auto difference = checks_.judge(peer.id, *report)) {
    on_difference(peer, envelope, *report, *difference);
    return false;
  }
  if (report->history && peer.disproved_in != state_.term()) peer.is_ignored = false;
  return !peer.is_ignored && on_agreement(peer, envelope, *report);
}

void ReportExchange::on_difference(Peer& peer,
                                   const Envelope& envelope,
                                   const MemberReport& report,
                                   const std::string& difference) {
  ignore(peer.id, difference);
  peer.is_rival = checks_.is_rival(peer.id, report);
  if (peer.is_rival && checks_.proves_fork(report)) {
    return listener_.contest(peer.id,
                             "this member and member " + to_string(peer.id) +
                                 " serve two histories of one cluster, so both sides have a "
                                 "verdict: " +
                                 difference);
  }
  // The two leaders may not be members of each other's groups, and then never meet.
  if (std::holds_alternative<HeartbeatRequest>(envelope.message)) send(peer.id, bare_report());
}

bool ReportExchange::on_agreement(Peer& peer,
                                  const Envelope& envelope,
                                  const MemberReport& report) {
  if (probation_.is_older_copy(report)) {
    listener_.on_older_copy(peer.id);
    return false;
  }
  if (report.history && core::are_comparable(checks_.history(), *report.history))
    peer.committed = core::last_settled(*report.history);
  if (report.wants_echo) peer.owed_echo = report.stamp;
  if (take_echo(peer, envelope, report.echo) && peer.committed)
    probation_.on_accepted(peer.id, report, *peer.committed);
  // It needs this member's history, even if a replica has restarted on the same connection.
  if (report.has_verdict) await(peer, Awaited::confirmation);
  if (report.has_verdict && report.health.error == Errc::history_mismatch)
    listener_.on_peer_waits(peer.id);
  remember(peer, report);
  compare_clocks(peer, report.clock);
  if (!results_.compare(report.results)) peer.is_update_due = true;
  return true;
}

void ReportExchange::on_proof_of_loss(NodeId peer, const std::string& proof) {
  peer_of(peer).disproved_in = state_.term();
  ignore(peer, proof);
}

void ReportExchange::ignore(NodeId id, const std::string& why) {
  Peer& peer = peer_of(id);
  has_ignored_ = true;
  await(peer, Awaited::confirmation);
  peer.owed_echo = 0;
  peer.committed.reset();
  peer.is_rival = false;
  if (std::exchange(peer.is_ignored, true) || state_.life().is_over()) return;
  peer.known = Known{{{}, Condition::unsound, Errc::history_mismatch}};
  ports_.own().observe_health({HealthReport::Kind::peer_differs, why, id});
}

/// A follower that is still in an earlier term may take another leader's entries after it has
/// judged this leader's report. (X3)
bool ReportExchange::take_echo(Peer& peer, const Envelope& envelope, std::uint64_t echo) {
  if (echo < peer.awaited_since || echo > last_stamp_) return false;
  if (state_.leads() && envelope.term != state_.term()) return false;
  peer.awaited = Awaited::none;
  // Only a follower answers at once.
  if (!state_.leads()) return true;
  const std::uint64_t waited = std::max(clock_microseconds(), echo) - echo;
  peer.round_trip_microseconds =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(peer.round_trip_microseconds, waited));
  return true;
}

void ReportExchange::remember(Peer& peer, const MemberReport& report) {
  const std::optional<Known> before = peer.known;
  const bool progresses =
      !before || report.health.applied > before->health.applied || report.health.awaits_snapshot;
  peer.known = {report.health,
                report.max_payload_bytes,
                report.lease_nanoseconds,
                state_.now(),
                progresses ? state_.now() : before->progressed_at,
                report.has_verdict};
  peer.most_applied = std::max(peer.most_applied, report.health.applied);
  if (!before || before->lease_nanoseconds != report.lease_nanoseconds ||
      before->max_payload_bytes != report.max_payload_bytes)
    review_settings();

  if (report.leads && report.term >= state_.term()) {
    blocked_in_ = report.is_blocked ? std::optional(report.term) : std::nullopt;
    is_replaceable_ = report.is_replaceable;
    leader_term_ = report.term;
    own_snapshot_ = report.snapshot;
    follow_heartbeats(report, peer.id);
    if (report.round_trip_microseconds > 0)
      round_trip_microseconds_ = report.round_trip_microseconds;
  }
}

/// A follower that has caught up has the time of an old command, and reports that it has applied
/// it. (T2)
void ReportExchange::compare_clocks(Peer& peer, const ClockReading& reading) {
  Timekeeper* const clock = state_.options().clock;
  if (clock == nullptr) return;
  clock->take(reading);
  const ClockReading own = clock->read();
  peer.has_later_time = reading.time > own.time + state_.options().tick_milliseconds;
  if (state_.leads() && reading.last == own.last &&
      reading.time + state_.options().tick_milliseconds < own.time)
    peer.is_update_due = true;
}

void ReportExchange::follow_heartbeats(const MemberReport& report, NodeId leader) {
  constexpr std::uint64_t beats_per_timeout = 3;
  const DriverOptions& options = state_.options();
  const std::uint64_t timeout =
      std::uint64_t{options.tick_milliseconds} * options.raft.election_timeout_ticks;
  const std::uint64_t factor =
      1 + beats_per_timeout * report.heartbeat_milliseconds / (timeout + 1);
  if (std::exchange(timeout_factor_, factor) == factor || factor == 1) return;
  ports_.own().observe_health(
      {HealthReport::Kind::rare_heartbeats,
       "its heartbeat_interval is " + std::to_string(report.heartbeat_milliseconds) +
           " ms, and this member's election_timeout is " + std::to_string(timeout) + " ms",
       leader});
}

void ReportExchange::on_failed(NodeId id, const Error& error) {
  Peer& peer = peer_of(id);
  if (!peer.known) peer.known = Known{};
  Known& known = *peer.known;
  const bool is_news = known.health.condition != Condition::failed;
  known.health = {known.health.applied, Condition::failed, code_of(error)};
  known.heard_at = state_.now();
  if (is_news) ports_.own().observe_health({HealthReport::Kind::peer_failed, error.message(), id});
  listener_.on_peer_failed();
}

void ReportExchange::review_settings() {
  shortest_lease_ = kNoLimit;
  for (const Peer& peer : peers_) {
    if (peer.known && state_.membership()->is_voter(peer.id))
      shortest_lease_ = std::min(shortest_lease_, peer.known->lease_nanoseconds);
  }
  listener_.on_settings_changed();
}

// --- queries

const ReportExchange::Known* ReportExchange::find(NodeId peer) const {
  const auto found = std::ranges::find(peers_, peer, &Peer::id);
  return found == peers_.end() || !found->known ? nullptr : &*found->known;
}

bool ReportExchange::awaits_time_of(NodeId peer) const {
  const auto found = std::ranges::find(peers_, peer, &Peer::id);
  return found == peers_.end() || found->has_later_time || (!found->known && !is_unchecked(*found));
}

bool ReportExchange::shares_history(NodeId peer) const {
  const auto found = std::ranges::find(peers_, peer, &Peer::id);
  return found != peers_.end() && found->committed.has_value();
}

bool ReportExchange::is_ignored(NodeId peer) const {
  const auto found = std::ranges::find(peers_, peer, &Peer::id);
  return found != peers_.end() && found->is_ignored;
}

bool ReportExchange::has_rival() const {
  return has_ignored_ && std::ranges::any_of(peers_, [this](const Peer& peer) {
           return peer.is_ignored && peer.is_rival && state_.is_connected(peer.id);
         });
}

std::optional<NodeId> ReportExchange::member_ahead() const {
  const EntryId last = state_.last_entry();
  for (const Peer& peer : peers_) {
    if (peer.committed > last && state_.is_connected(peer.id) &&
        state_.membership()->contains(peer.id))
      return peer.id;
  }
  return std::nullopt;
}

bool ReportExchange::owes_leader_a_report() const {
  const auto leader =
      std::ranges::find(peers_, state_.soft_state().leader.value_or(NodeId{}), &Peer::id);
  return leader != peers_.end() && leader->known &&
         leader->told != health_of(state_.options().self.id).condition;
}

bool ReportExchange::is_exchanging() const {
  return std::ranges::any_of(peers_, [this](const Peer& peer) {
    return peer.known && (peer.awaited == Awaited::confirmation || peer.owed_echo != 0) &&
           state_.is_connected(peer.id);
  });
}

bool ReportExchange::knows_one_that_cannot_write() const {
  const auto cannot_write = [this](NodeId member) { return health_of(member).cannot_write(); };
  return cannot_write(state_.options().self.id) ||
         std::ranges::any_of(peers_, cannot_write, &Peer::id);
}

bool ReportExchange::is_blocked_in_this_term() const {
  return blocked_in_ == state_.term();
}

}  // namespace raftkit::driver
