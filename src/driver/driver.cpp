#include "driver/driver.hpp"

#include <utility>

#include "base/level.hpp"
#include "base/random.hpp"
#include "base/session_use.hpp"
#include "driver/recovery.hpp"

namespace raftkit::driver {

Result<std::unique_ptr<Driver>> Driver::create(const DriverOptions& options,
                                               const Recovered& recovered,
                                               Ports& ports,
                                               MetricsSink& metrics) {
  const auto known = base::check_level(*recovered.initial.membership, options.newest_version);
  if (!known && !options.self.is_witness) return known.error();
  RaftOptions raft = options.raft;
  raft.hand_over_on_removal = true;
  raft.is_witness = options.self.is_witness;
  raft.mark_seed = base::Random(options.incarnation ^ raft.id.value).next() | 1U;
  auto node = RawNode::create(raft, recovered.initial);
  if (!node) return std::move(node).error();
  return std::unique_ptr<Driver>(new Driver(options, recovered, *std::move(node), ports, metrics));
}

Driver::Driver(const DriverOptions& options,
               const Recovered& recovered,
               RawNode node,
               Ports& ports,
               MetricsSink& metrics)
    : DriverState(options, recovered, std::move(node)),
      ports_(ports),
      metrics_(metrics),
      written_(recovered.initial.hard_state),
      seen_{recovered.initial.hard_state.term, {}, 0},
      strangers_(options.raft.id),
      outgoing_(options.frequent_writes_per_tick),
      writes_(recovered.initial.hard_state.term),
      proposals_({options.max_pending_bytes,
                  options.max_batch_bytes,
                  options.request_timeout_ticks,
                  options.incarnation,
                  options.may_share_urls}),
      reads_({options.max_pending_reads,
              options.request_timeout_ticks,
              options.raft.election_timeout_ticks,
              ReadId{base::Random(options.incarnation).next()}}),
      retention_(*this, recovered, node_, repairs_, ports),
      snapshot_sends_(options.raft.election_timeout_ticks),
      lease_(options.lease_nanoseconds),
      promise_(options.raft.election_timeout_ticks,
               recovered.initial.hard_state.term > kBootstrap.term),
      probation_(*this, recovered),
      history_checks_(*this, recovered.snapshot.last.index, {node_, repairs_, *this, ports}),
      publication_(*this, options_.self, {proposals_, *this, ports}),
      lacks_lineage_(recovered.lacks_lineage),
      was_published_(recovered.was_published),
      repairs_(*this,
               recovered,
               {ports,
                metrics,
                outgoing_,
                snapshot_sends_,
                handover_,
                comparisons_,
                results_,
                retention_,
                publication_,
                reports_,
                payload_limits_,
                *this}) {
  writes_.note_changes(recovered.initial.entries, recovered.initial.hard_state.commit);
  publication_.set_origin(recovered.origin);
  publication_.hold_level(options.lowest_hold());
  payload_limits_.review();
  if (options.clock != nullptr) {
    // The commands behind lost entries return with the repair, so the time must hold for them too.
    const LoadedLog* const whole = recovered.lost ? &recovered.lost->log : nullptr;
    options.clock->begin(whole == nullptr
                             ? last_entry()
                             : EntryId{term_of(*whole, whole->last).value_or(Term()), whole->last});
  }
  proposals_.set_stamp([this](Proposal& proposal) { stamp(proposal); });
  if (recovered.promise_milliseconds > options.self.settings.promise_milliseconds)
    promise_.inherit(ports.now() + recovered.promise_milliseconds * 1'000'000);
}

void Driver::start() {
  life_.start();
  announce(dispatched_.membership);
  if (retention_.files().is_restoring()) ports_.own().restore(dispatched_);
  if (lacks_lineage_) ports_.own().observe_health({HealthReport::Kind::lineage_missing, {}});
  if (probation_.verdict()) start_probation();
  repairs_.start();
  flush();
}

// --- requests

void Driver::propose(Bytes command, ProposeHandler handler, const ProposalTerms& terms) {
  if (const auto refused = refusal_of_callers())
    return proposals_.refuse(std::move(handler), *refused);
  if (is_short_of_memory_) return proposals_.refuse(std::move(handler), Errc::overloaded);
  if (!takes_commands()) return proposals_.refuse(std::move(handler), Errc::out_of_space);
  if (terms.only_in && (!leads() || node_.term() != terms.only_in))
    return proposals_.refuse(std::move(handler), Errc::not_leader);
  proposals_.add({EntryType::normal, std::move(command)}, std::move(handler), terms);
}

void Driver::read_index(ReadHandler handler, detail::CallPtr call) {
  if (life_.takes_requests() && is_witness())
    return reads_.refuse(std::move(handler), Errc::is_witness);
  add_read(std::move(handler), std::move(call), Reads::Subject::state);
}

void Driver::read_membership(ReadHandler handler) {
  add_read(std::move(handler), {}, Reads::Subject::membership);
}

void Driver::add_read(ReadHandler handler, detail::CallPtr call, Reads::Subject subject) {
  if (!life_.takes_requests()) return reads_.refuse(std::move(handler), Errc::stopped);
  if (!is_sound()) return reads_.refuse(std::move(handler), Errc::damaged);
  reads_.add(std::move(handler), std::move(call), subject);
}

void Driver::wait_applied(Index index,
                          std::uint64_t timeout_ticks,
                          AppliedWaits::Handler handler,
                          detail::CallPtr call) {
  if (!life_.takes_requests()) return handler(Errc::stopped, {});
  if (is_witness()) return handler(Errc::is_witness, {});
  if (!is_sound()) return handler(Errc::damaged, {});
  if (index <= applied_) return handler({}, applied_);
  if (timeout_ticks == 0) return handler(Errc::timed_out, {});
  // The next tick may be due at once, so it does not count.
  applied_waits_.add(index, now_ + timeout_ticks + 1, std::move(handler), std::move(call));
}

void Driver::begin_stop(base::UniqueFunction<void()> done, HandOver hand_over) {
  if (!life_.begin_stop()) return;
  const bool hands_over = !life_.failure() && hand_over != HandOver::skip;
  const auto target = hands_over && leads() ? handover_.best_successor() : std::nullopt;
  life_.hand_over(std::move(done),
                  now_ + options_.raft.election_timeout_ticks,
                  target || (hands_over && life_.lingers(now_)));
  if (target) handover_.transfer_to(*target);
  settle_stop();
}

void Driver::end_stop() {
  life_.end();
  fail_callers(Errc::stopped);
  for (Transfer& transfer : std::exchange(transfers_, {}))
    transfer.handler(Errc::stopped);
  membership_requests_.fail_all();
  moves_.fail_all();
  report_requests();
  life_.settle();
}

void Driver::mark_unsound() {
  is_sound_ = false;
  fail_callers(Errc::damaged);
}

void Driver::fail_callers(Errc reason) {
  comparisons_.fail_all(reason);
  proposals_.fail_all(reason);
  reads_.fail_all(reason);
  applied_waits_.fail_all(reason);
  retention_.fail_all(reason);
}

// --- inputs

void Driver::tick() {
  if (membership()->is_joint()) handover_.report_fitness(*membership());
  ++now_;
  if (life_.must_reveal_failure(now_)) reveal_failure();
  outgoing_.tick();
  const SoftState state = soft_state();
  // While its term and vote are being written this node can tell nobody that it campaigns, and an
  // election that it takes part in cannot be over. On a slow disk it would otherwise give up one
  // campaign for the next, for ever.
  const bool is_voting = state.role != Role::leader && writes_.durable_term() < node_.term();
  // Without room for entries it would be of no use as a leader.
  const bool may_campaign = !is_voting && !is_log_full() && !repairs_.lacks_entries() &&
                            !probation_.is_waiting() && !promise_.is_inherited(ports_);
  const bool is_stretched = state.leader && now_ % reports_.timeout_factor() != 0;
  if (state.role == Role::leader || (may_campaign && !is_stretched)) node_.tick();
  retention_.tick();
  distances_.tick();
  // The quorum may need a follower that waits for this state. Nothing would come to be applied.
  const bool awaits_capture = is_capturing_ && leads() && status().commit < status().last;
  handover_.tick({.now = now_,
                  .takes_requests = takes_requests(),
                  .is_stopping = life_.is_stopping(),
                  .is_log_full = is_log_full(),
                  .is_applying = applied_ < dispatched_.last.index || awaits_capture,
                  .has_witness = membership()->has_witness()},
                 writes_);
  if (!life_.is_over()) reports_.tick();
  if (probation_.verdict()) tick_probation();
  failover_.tick();
  upkeep_.tick();
  for (const NodeId peer : snapshot_sends_.take_due(now_))
    node_.report_snapshot(peer, SnapshotOutcome::failed);
  const bool has_leader = soft_state().leader.has_value();
  proposals_.tick(has_leader);
  reads_.tick(has_leader);
  settle_transfers();
  membership_requests_.tick_resignations();
  membership_requests_.tick_promotions();
  moves_.tick();
  if (takes_requests()) comparisons_.tick();
  repairs_.tick();
  applied_waits_.tick(now_);
}

void Driver::alarm() {
  outgoing_.on_alarm();
  failover_.alarm();
}

bool Driver::step(Envelope&& envelope) {
  const bool is_heartbeat = std::holds_alternative<HeartbeatRequest>(envelope.message);
  const NodeId from = envelope.from;
  const auto stepped = node_.step(std::move(envelope));
  if (stepped) return true;
  // The core believes no stranger that this log has lost entries. But a leader whose report agrees
  // with this history has only joined after the copy to which this member has returned. (H3)
  const bool is_later_member = is_heartbeat && stepped.error() == Errc::peer_not_found &&
                               soft_state().leader == from && reports_.shares_history(from);
  // Anything else is noise: a message from a node that is no member, or one that came too late.
  const Error error =
      is_later_member
          ? Error(Errc::corrupt_data,
                  "this member has acknowledged entries to the leader that its log lacks: they "
                  "were lost, e.g. by restoring the data directory")
          : stepped.error();
  if (error == Errc::corrupt_data && is_heartbeat) {
    // An append shows that other members have lost entries, and a heartbeat that this one has.
    stop_with_verdict(
        {error.code(), error.message() + kAfterLostEntries + options_.remedies->replace},
        {base::Verdict::Reason::lost_entries, from});
  } else if (error == Errc::corrupt_data) {
    stop_with_verdict({error.code(), error.message() + kKeepOnlyCopy},
                      {base::Verdict::Reason::only_copy, from});
  } else if (error == Errc::history_mismatch) {
    reports_.on_proof_of_loss(from, error.message());
  } else if (error == Errc::is_witness && options_.remedies->not_a_witness != nullptr) {
    fail(
        {error.code(), "member " + to_string(options_.raft.id) + options_.remedies->not_a_witness});
  } else if (error == Errc::invariant_violated || error == Errc::is_witness) {
    fail(error);
  }
  return false;
}

void Driver::receive(Envelope envelope, StoreId store) {
  if (!life_.is_started() || life_.is_over()) return;
  // The sender uses this member's ID with another data directory, and was let in before this node
  // knew better. It has forgotten the votes that the real member gave, so it must not count.
  if (store != StoreId{0} && is_another(envelope.from, store)) return;
  if (is_fenced(envelope.from, envelope.term)) return;
  metrics_.add(CounterMetric::messages_received, 1);
  if (life_.is_stopping()) heard_at_ = now_;
  if (!reports_.admit(envelope) || withholds(envelope) || awaits_founders(envelope)) return;
  if (repairs_.receive(envelope)) return;
  if (probation_.verdict() && probation_.bars(envelope.message)) return;
  if (const auto* vote = std::get_if<VoteResponse>(&envelope.message); vote && !counts_vote(*vote))
    return;
  // The group has run, and this witness may have acknowledged more and then lost its data. (W13)
  if (const auto* vote = std::get_if<VoteRequest>(&envelope.message);
      vote && is_witness() && vote->last > kBootstrap && term() == kBootstrap.term)
    return ports_.own().observe_health({HealthReport::Kind::witness_is_new, {}, envelope.from});
  if (auto* append = std::get_if<AppendRequest>(&envelope.message)) {
    // A notice may have overtaken the entries that it commits.
    if (envelope.term == noticed_commit_.term)
      append->commit = std::max(append->commit, noticed_commit_.index);
    heard_commit_ = std::max(heard_commit_, append->commit);
    // With this hint the leader goes back beyond the first entry of its log. (S5)
    if (history_checks_.needs_snapshot()) {
      if (envelope.term != term()) return;  // A heartbeat settles the term.
      return answer(envelope, AppendResponse{append->previous.index, AppendResponse::Rejection{}});
    }
  }
  // Each would only add to what is held.
  const bool needs_room = std::holds_alternative<AppendRequest>(envelope.message) ||
                          std::holds_alternative<TimeoutNow>(envelope.message);
  if (needs_room && is_log_full()) return;
  // Uncommitted entries are no reason: it may take a further entry to commit them.
  if (needs_room && is_short_of_memory_ && applied_ < dispatched_.last.index) return;
  const bool declines = life_.is_stopping() || handover_.declines_to_lead();
  if (std::holds_alternative<TimeoutNow>(envelope.message) && declines) return;
  if (!membership_requests_.is_empty()) membership_requests_.note_progress(envelope);
  if (std::holds_alternative<ProposeRequest>(envelope.message)) {
    if (!cuts_.maybe_keep(envelope, leads())) on_forwarded(envelope);
  } else if (const auto* response = std::get_if<ProposeResponse>(&envelope.message)) {
    proposals_.on_response(*response);
  } else {
    if (const auto* snapshot = std::get_if<SnapshotRequest>(&envelope.message)) {
      retention_.files().received(snapshot->snapshot.last);
      history_checks_.on_snapshot(snapshot->snapshot.last.index);
      metrics_.add(CounterMetric::snapshots_received, 1);
    }
    if (std::holds_alternative<ReadIndexRequest>(envelope.message)) check_lease();
    if (const auto* vote = std::get_if<VoteRequest>(&envelope.message))
      failover_.on_vote_request(envelope, *vote);
    const bool is_heartbeat = std::holds_alternative<HeartbeatRequest>(envelope.message);
    const bool is_stale = is_heartbeat && envelope.term < node_.term();
    // The core counts on its campaigns to depose that leader, but voters with check_quorum ignore
    // them.
    if (is_stale && !options_.raft.pre_vote && !options_.raft.check_quorum)
      answer(envelope, AppendResponse{});
    if (step(std::move(envelope)) && is_heartbeat && !is_stale) promise_.renew(now_);
  }
}

bool Driver::withholds(const Envelope& envelope) {
  if (reports_.knows_replaceable_leader() && failover_.defies_leader()) {
    if (Promise::concerns(envelope, term())) node_.release_leader();
    if (!failover_.is_challenging() || envelope.term != term()) return false;
    // Each heartbeat would end the pre-vote. But the leader must not lose its quorum over that.
    const auto* heartbeat = std::get_if<HeartbeatRequest>(&envelope.message);
    if (heartbeat != nullptr) answer(envelope, HeartbeatResponse{heartbeat->read_round});
    return heartbeat != nullptr || std::holds_alternative<AppendRequest>(envelope.message);
  }
  return Promise::concerns(envelope, term()) &&
         ((lease_.is_used() && promise_.binds(now_)) || promise_.is_inherited(ports_));
}

void Driver::on_forwarded(Envelope& envelope) {
  auto& request = std::get<ProposeRequest>(envelope.message);
  if (!proposals_.is_new(envelope.from, request.tag)) return;
  ProposeResponse response{request.tag, std::nullopt};
  const bool may_be_commands =
      takes_commands() && !is_short_of_memory_ && !is_leaving(envelope.from);
  const auto fits = [&](const Proposal& each) {
    return proposals_.fits(each.payload) && (may_be_commands || each.type != EntryType::normal);
  };
  const bool is_change =
      std::ranges::contains(request.proposals, EntryType::membership, &Proposal::type);
  const bool may_append = leads() && !refusal() && !awaits_time();
  if (may_append) std::ranges::for_each(request.proposals, [this](Proposal& each) { stamp(each); });
  if (may_append && std::ranges::all_of(request.proposals, fits) &&
      membership_requests_.are_still_valid(request.proposals)) {
    // Answered before the entries themselves are sent, so that their sender knows where to expect
    // them.
    const auto outcome = node_.propose(std::move(request.proposals));
    if (outcome) response.first = outcome->first;
  }
  answer(envelope, response);
  if (is_change && response.first) flush();  // is_leaving() must know it at the next message.
}

/// A new member waits with its commands, because its first snapshot could cover them and so hide
/// their results.
bool Driver::may_submit() const {
  if (life_.is_about_to_end(now_) || failover_.follows_departed_leader()) return false;
  if (leads()) return !awaits_time() && !cuts_.hold_proposals();
  return has_been_member() ? !is_leaving(options_.self.id)
                           : !proposals_.has_commands_under_way(true);
}

/// Nodes 1 and 2 restart, and elect node 1 before node 3 has told them the time. The first command
/// would set the clock of node 3 back by all the time for which the group was idle. (T3)
bool Driver::awaits_time() const {
  if (options_.clock == nullptr) return false;
  if (!options_.clock->can_stamp(applied_)) return true;
  if (options_.clock->has_seen_stamp() || is_new() ||
      now_ >= seen_.changed_at + options_.raft.election_timeout_ticks)
    return false;
  return std::ranges::any_of(membership()->members, [this](const Member& each) {
    return !each.is_witness && is_connected(each.id) && reports_.awaits_time_of(each.id);
  });
}

void Driver::stamp(Proposal& proposal) {
  if (proposal.type != EntryType::normal) return;
  if (options_.clock != nullptr) options_.clock->stamp(proposal.payload, term());
  if (options_.complete_command && proposal.payload.view().starts_with(base::kSessionRequestMagic))
    options_.complete_command(proposal.payload);
}

/// A member gets no entries after its removal, so it would never learn what became of a command
/// that is appended behind it.
bool Driver::is_leaving(NodeId member) const {
  const MembershipPtr next = writes_.membership_to_come(membership());
  if (!next->auto_leave) return !next->contains(member);
  return !std::ranges::binary_search(next->voters, member) && !next->is_learner(member) &&
         !std::ranges::binary_search(next->learners_next, member);
}

void Driver::persisted(PersistId id, const Result<void>& outcome) {
  if (id == kLossRecord) return reveal_failure();
  if (life_.is_over()) return;
  if (!outcome) return fail(outcome.error());
  if (id == kLogRepair) return ports_.own().restart();
  if (id == kVerdictLifted) return;
  handover_.on_written();
  if (writes_.take_unawaited(id)) return;
  outgoing_.on_written();
  if (!writes_.is_next(id)) {
    return fail({Errc::invariant_violated,
                 "write " + std::to_string(id.value) + " completed out of order"});
  }
  complete_next_write();
  while (!life_.failure() && writes_.is_next_done())
    complete_next_write();
}

/// What was taken waits; what comes is refused; and what may free room is begun.
void Driver::log_is_full(const Error& error) {
  if (life_.is_over() || std::exchange(is_log_full_, true)) return;
  ports_.own().observe(event::LogFull{error.message()});
  ports_.own().status_changed();
  retention_.on_log_full();
}

void Driver::log_has_room() {
  if (life_.is_over() || !std::exchange(is_log_full_, false)) return;
  ports_.own().observe(event::LogHasRoom{});
  ports_.own().status_changed();
}

void Driver::set_state_full(bool is_full) {
  if (std::exchange(is_state_full_, is_full) != is_full) ports_.own().status_changed();
}

void Driver::set_shortage(Shortage shortage) {
  if (std::exchange(shortage_, shortage) == shortage) return;
  if (shortage != Shortage::none) proposals_.refuse_queued(Errc::out_of_space);
  ports_.own().status_changed();
}

void Driver::complete_next_write() {
  Writes::Write write = writes_.complete();
  // An acknowledgement would get a learner promoted that is about to stop.
  if (write.restore && !can_follow(*write.restore->membership)) return;
  auto withheld = writes_.take_withheld();
  send_now(withheld);
  if (!withheld.empty()) send_due();
  send_after_write(write.send_after);
  if (life_.failure()) return;
  node_.persisted(write.id);
  if (write.restore) {
    dispatched_ = *std::move(write.restore);
    members_since_ = dispatched_.last.index;
    reports_.on_members_changed();
    publication_.check_level();
    retention_.files().installed(dispatched_.last);
    repairs_.on_installed(dispatched_);
    ports_.own().restore(dispatched_);
  }
  if (!write.apply.empty()) dispatch(write.apply);
}

void Driver::fetched(FetchId id, Result<std::vector<Entry>> entries) {
  if (life_.is_over() || repairs_.entry_source().on_fetched(id, entries)) return;
  if (entries) {
    node_.fetched(id, *std::move(entries));
  } else if (entries.error() == Errc::compacted || entries.error() == Errc::unavailable) {
    node_.fetch_failed(id);
  } else {
    fail(entries.error());
  }
}

void Driver::snapshot_sent(NodeId peer, const Result<void>& outcome) {
  if (life_.is_over()) return;
  retention_.schedule().transfer_ended(peer);
  // The core hears of a failure after the pause.
  if (!outcome) return snapshot_sends_.failed(peer, now_, code_of(outcome.error()));
  snapshot_sends_.succeeded(peer);
  metrics_.add(CounterMetric::snapshots_sent, 1);
  node_.report_snapshot(peer, SnapshotOutcome::sent);
}

void Driver::fail(Error error) {
  if (life_.failure()) return;
  if (!life_.has_ended()) reports_.send_last_report(error);
  life_.fail(std::move(error));
  writes_.drop_withheld();
  ports_.own().failed(*life_.failure());
}

// --- effects

void Driver::flush() {
  if (!life_.is_started() || life_.has_ended()) return;
  settle_strangers();
  if (cuts_.has_kept() && !(leads() && cuts_.hold_proposals()) && !life_.is_over()) {
    for (Envelope& each : cuts_.take_kept())
      on_forwarded(each);
  }
  while (!life_.failure()) {
    publication_.flush();
    if (is_log_full()) proposals_.refuse_queued(Errc::out_of_space);
    if (proposals_.has_queued() && may_submit()) proposals_.submit(node_, contacts_.connected());
    check_lease();
    reads_.submit(node_);
    if (!node_.has_ready()) break;
    carry_out(take_ready());
  }
  if (!node_.violation().empty()) {
    for (const Event& event : take_ready().events)
      ports_.own().observe(event);
    fail({Errc::invariant_violated, node_.violation()});
  }
  if (probation_.verdict()) maybe_lift_verdict();
  if (is_dismissed_) maybe_stop_as_removed();
  settle_stop();
  send_due();
  repairs_.flush();
  retention_.flush();
  report_requests();
  if (const std::size_t peers = differing_peers(); peers != seen_.differing_peers) {
    seen_.differing_peers = peers;
    metrics_.set(GaugeMetric::differing_peers, peers);
  }
  const bool relies = node_.relies_on_witness();
  if (relies == std::exchange(seen_.relies_on_witness, relies)) return;
  metrics_.set(GaugeMetric::relies_on_witness, relies ? 1 : 0);
  ports_.own().status_changed();
}

void Driver::report_requests() {
  if (const auto failed = proposals_.take_failed(); failed > 0)
    metrics_.add(CounterMetric::proposals_failed, failed);
  if (const auto failed = reads_.take_failed(); failed > 0)
    metrics_.add(CounterMetric::reads_failed, failed);
  if (proposals_.pending() == seen_.pending_proposals) return;
  seen_.pending_proposals = proposals_.pending();
  metrics_.set(GaugeMetric::proposals_pending, seen_.pending_proposals);
}

Ready& Driver::take_ready() {
  if (ready_ == nullptr) ready_ = std::make_unique<Ready>();
  node_.take_ready(*ready_);
  return *ready_;
}

void Driver::carry_out(Ready& ready) {
  for (const Event& event : ready.events)
    ports_.own().observe(event);
  if (ready.soft_state || node_.term() != seen_.term) on_soft_state(node_.soft_state());
  if (ready.membership) announce(ready.membership);
  if (ready.confirmed_round > 0) lease_.confirmed(ready.confirmed_round);
  if (lease_.is_used()) lease_.sending(ready.send_now, ports_.now());
  if (ready.persist) writes_.sync_committed_changes(*ready.persist, membership());
  send_now(ready.send_now);
  send_due();
  if (ready.persist) write(*std::move(ready.persist), std::move(ready.restore));
  if (!ready.apply.empty() && !writes_.postpone(ready.apply)) dispatch(ready.apply);
  for (const ReadReady& read : ready.reads) {
    heard_commit_ = std::max(heard_commit_, read.index);
    reads_.on_ready(read, applied_);
  }
  for (const FetchRequest& request : ready.fetch)
    ports_.fetch(request);
  if (ready.snapshot_wanted) {
    retention_.schedule().await();
    retention_.maybe_save();
  }
}

void Driver::on_soft_state(const SoftState& state) {
  seen_.term = node_.term();
  seen_.changed_at = now_;
  lease_.revoke();
  reports_.renew();
  // Proposals of distant followers are still on their way, and must be refused.
  if (std::exchange(seen_.leads, state.role == Role::leader) && !seen_.leads) {
    const std::uint32_t tick = options_.tick_milliseconds;
    if (const std::uint32_t time = 2 * reports_.round_trip_milliseconds(); time > 0)
      life_.linger(now_ + time / tick + 2);
  }
  upkeep_.on_leader_changed();
  // An answer to an old round would come from a leader that is none any more, or never.
  reads_.restart_rounds();
  proposals_.on_leader_changed(state.leader);
  distances_.on_leader_changed();
  failover_.on_leader(state.leader);
  if (state.leader) seen_.uncounted_votes = 0;
  metrics_.set(GaugeMetric::has_leader, state.leader ? 1 : 0);
  metrics_.set(GaugeMetric::is_leader, state.role == Role::leader ? 1 : 0);
  metrics_.set(GaugeMetric::term, node_.term().value);
  if (state.leader && state.leader != seen_.leader) {
    metrics_.add(CounterMetric::leader_changes, 1);
    seen_.leader = state.leader;
  }
  settle_transfers();
  ports_.own().status_changed();
}

void Driver::write(PersistBatch&& batch, std::optional<SnapshotMeta> restore) {
  if (restore) {
    const Index snapshot = restore->last.index;
    retention_.files().installing(snapshot);
    retention_.schedule().installed(snapshot);
    proposals_.on_skipped(snapshot);
  }
  if (options_.clock != nullptr) options_.clock->on_write(batch);
  if (batch.hard_state) written_ = *batch.hard_state;
  if (batch.hard_state && probation_.verdict())
    batch.hard_state->voted_for = probation_.verdict()->as_vote();
  if (writes_.add(batch, std::move(restore))) return ports_.write(std::move(batch));
  if (batch.hard_state) {
    // A commit index alone is not synced, so no message can rely on it: it goes to the disk with
    // the next write, and is durable when that one is.
    ports_.write_later(std::move(batch));
  }
  // Nothing that its messages promise still has to be written, so they need not wait for a disk
  // that may be slow: on a new cluster these are the pre-votes.
  if (writes_.is_next_done()) complete_next_write();
}

// --- for a host of many groups

void Driver::on_committed(NodeId leader, StoreId store, EntryId entry) {
  if (life_.is_over() || soft_state().leader != leader || term() != entry.term) return;
  if (reports_.is_ignored(leader) || (store != StoreId{0} && is_another(leader, store))) return;
  heard_commit_ = std::max(heard_commit_, entry.index);
  noticed_commit_ = entry;
  node_.report_committed(entry);
}

bool Driver::has_other_callers() const {
  return reads_.pending() > 0 || !transfers_.empty() || !membership_requests_.is_empty() ||
         !moves_.is_empty() || !applied_waits_.is_empty() || retention_.has_callers() ||
         !comparisons_.is_idle();
}

bool Driver::is_idle() const {
  const bool has_work = !writes_.is_idle() || !outgoing_.is_empty() || cuts_.has_kept() ||
                        applied_ < dispatched_.last.index || retention_.is_busy() ||
                        snapshot_sends_.is_busy() || reports_.owes_leader_a_report();
  const bool has_timers = !failover_.is_idle() || handover_.is_stalled() || repairs_.is_damaged() ||
                          probation_.verdict() || life_.lingers(now_) ||
                          (contacts_.has_move() && !is_witness());
  return life_.takes_requests() && !has_callers() && !has_work && !has_timers;
}

void Driver::release_memory() {
  node_.release_memory();
  outgoing_.release_memory();
  ready_.reset();
}

}  // namespace raftkit::driver
