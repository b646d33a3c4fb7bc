#include "testing/hosts/sim_replica.hpp"

#include <array>
#include <utility>

#include "testing/hosts/sim_host.hpp"

namespace raftkit::testing {

std::string_view state_name(hub::Replica::State state) {
  constexpr std::array<std::string_view, 4> names = {"awake", "asleep", "waiting", "ended"};
  return names.at(static_cast<std::size_t>(state));
}

SimReplica::SimReplica(SimHost& host, const ReplicaId& id, ReplicaFiles& files)
    : host_(host),
      world_(host.world()),
      id_(id),
      snapshots_(files.snapshots),
      is_witness_(host.runs_witnesses()),
      witness_checks_(world_, id, host.id()),
      machine_(world_.group(id.group).is_on_disk && !is_witness_ ? &files.state : nullptr,
               world_.random.next()) {
  driver::DriverOptions options = world_.settings.driver;
  options.raft.id = id.member;
  options.raft.seed = world_.random.next();
  options.incarnation = world_.random.next();
  options.kind = machine_.kind();
  options.self = host.describe(id.member);
  const Index applied = machine_.state().applied;
  auto recovered = driver::recover(
      host.disk().log(), *snapshots_, {id.group, options.kind, applied, {id.member, is_witness_}});
  if (!recovered) fail("recovery: " + recovered.error().message());
  host.disk().loaded(id.group);
  if (is_witness_) checks().runs_as_witness(id.member);
  checks().started(id.member, *recovered);
  check_state(applied);
  note("start member", id.member.value, recovered->initial.applied.value);
  auto added = host.hub().add(id.group, options, *std::move(recovered), *this);
  if (!added) fail("recovery: " + added.error().message());
  replica_ = *std::move(added);
}

SimChecks& SimReplica::checks() const {
  return host_.checks(id_.group);
}

void SimReplica::check_state(Index index) const {
  if (!is_witness_) checks().holds(member(), index, lists());
}

void SimReplica::note(std::string_view what, std::uint64_t first, std::uint64_t second) const {
  world_.note(what, host_.id(), id_.group, first, second);
}

void SimReplica::post(SimTime delay, SimAction action) {
  host_.process().post(
      delay, [this, running = std::weak_ptr(is_running_), action = std::move(action)]() mutable {
        if (running.expired()) return;
        host_.plan_turn();
        action();
      });
}

// --- the application

void SimReplica::request(base::UniqueFunction<void(driver::Driver&)> call) {
  replica_->request([this, call = std::move(call)]() mutable { call(replica_->input()); });
  host_.plan_turn();
}

void SimReplica::stop() {
  replica_->begin_stop([this] { post(SimTime(0), [this] { end(); }); });
  host_.plan_turn();
}

void SimReplica::end() {
  if (has_ended()) return;
  note("end");
  is_running_.reset();
  replica_->end_stop();
  host_.remove(*replica_);
}

void SimReplica::heal() {
  hung_until_ = SimTime(0);
  fails_to_apply_ = spoils_batch_ = false;
}

// --- the log

void SimReplica::on_write(PersistBatch& batch) {
  witness_checks_.stores(batch);
  checks().wrote(member(), batch, driver().soft_state(), driver().membership());
  if (batch.sync_hard_state) host_.reach(HostMoment::vote);
  if (!batch.append.empty()) host_.reach(HostMoment::append);
  if (batch.truncate_from) host_.reach(HostMoment::truncation);
  if (batch.snapshot) host_.reach(HostMoment::install);
  if (batch.append.empty() || !std::exchange(spoils_batch_, false)) return;
  for (Entry& entry : batch.append)
    ++entry.id.index;
  has_spoiled_batch_ = true;
  world_.group(group()).disturb(world_.clock.now());
}

void SimReplica::fetch(const FetchRequest& request) {
  post(host_.disk_time(), [this, request] {
    auto entries =
        host_.disk().log().read({group(), request.first, request.last, request.max_bytes});
    world_.mark(entries ? "entries fetched" : "entries are gone", host_.id(), group());
    replica_->fetched(request.id, std::move(entries));
  });
}

// --- the state machine

void SimReplica::restore(const SnapshotMeta& snapshot) {
  host_.reach(HostMoment::restore);
  add_job(driver::ApplyQueue::Restore{snapshot});
}

void SimReplica::save_snapshot(const SnapshotMeta& snapshot) {
  host_.reach(HostMoment::save);
  add_job(driver::ApplyQueue::Save{snapshot});
}

void SimReplica::send_snapshot(Envelope request, const SnapshotMeta& current) {
  add_job(driver::ApplyQueue::Capture{std::move(request), current});
}

void SimReplica::drop_snapshot(EntryId last) {
  post(milliseconds(1), [this, last] { static_cast<void>(snapshots_->remove(last)); });
}

void SimReplica::add_job(driver::ApplyQueue::Job job) {
  jobs_.add(std::move(job));
  begin_job();
}

void SimReplica::begin_job() {
  if (is_working_ || !jobs_.state()) return;
  auto job = jobs_.next();
  if (!job) return;
  is_working_ = true;
  post(between(world_.random, microseconds(10), world_.settings.apply_delay),
       [this, job = *std::move(job)]() mutable { finish_job(std::move(job)); });
}

void SimReplica::finish_job(driver::ApplyQueue::Job job) {
  if (world_.clock.now() < hung_until_) {
    return post(kHostTick, [this, job = std::move(job)]() mutable { finish_job(std::move(job)); });
  }
  std::visit([this](auto& its) { finish(std::move(its)); }, job);
  is_working_ = false;
  begin_job();
}

void SimReplica::finish(driver::ApplyBatch batch) {
  if (fails_to_apply_) {
    jobs_.ended(Error(Errc::state_machine_failed, "an injected fault"));
    return replica_->input().applied(std::move(batch), jobs_.state());
  }
  batch.results.resize(batch.commands.size());
  used_machine_.apply(batch.commands, batch.last, batch.results);
  checks().applied(member(), batch);
  note("applied", batch.last.index.value, batch.last.term.value);
  replica_->input().applied(std::move(batch), {});
}

void SimReplica::finish(const driver::ApplyQueue::Restore& job) {
  const auto outcome = steps_.restore(job.snapshot);
  jobs_.ended(outcome);
  if (outcome) {
    checks().restored(member(), job.snapshot);
    check_state(job.snapshot.last.index);
  }
  note("restored", job.snapshot.last.index.value);
  replica_->input().restored(job.snapshot, outcome);
}

void SimReplica::finish(const driver::ApplyQueue::Save& job) {
  const auto report = [this, snapshot = job.snapshot](const Result<void>& outcome) {
    note("snapshot saved", snapshot.last.index.value);
    if (is_witness_) ++world_.counts["witness compacts its log"];
    replica_->input().snapshot_saved(snapshot, outcome);
  };
  // A ListMachine syncs before it returns.
  if (machine_.kind() == StateMachineKind::on_disk) return steps_.sync(job.snapshot, report);
  auto source = steps_.capture(job.snapshot);
  if (!source) return report(source.error());
  post(host_.disk_time(), [this, report, snapshot = job.snapshot, held = *std::move(source)] {
    report(steps_.write(*held, snapshot));
  });
}

void SimReplica::finish(driver::ApplyQueue::Capture job) {
  auto source = steps_.open(hub::receiver_of(job.request),
                            std::get<SnapshotRequest>(job.request.message).snapshot,
                            job.current);
  if (source && driver().membership()->is_witness(hub::receiver_of(job.request)))
    witness_checks_.sends_snapshot_to_witness(**source);
  host_.send_snapshot(std::move(job.request), std::move(source));
}

// --- what the driver reports

void SimReplica::observe(const Event& event) {
  const auto* change = std::get_if<event::RoleChanged>(&event);
  if (change == nullptr) return;
  note(to_string(change->role), change->term.value, change->leader ? change->leader->value : 0);
  if (host_.is_impostor()) return;
  witness_checks_.takes_role(change->role);
  const SimGroup& its = world_.group(group());
  const bool is_allowed = change->role == Role::candidate
                              ? !its.keeps_term
                              : change->role != Role::pre_candidate || !its.keeps_quiet;
  require(is_allowed, "isolation: ", member(), " campaigns in a group that no fault has touched");
}

void SimReplica::observe_stall(const driver::StallReport& /*report*/) {
  world_.mark("stall reported", host_.id(), group());
}

void SimReplica::status_changed() {
  const MembershipPtr members = driver().status().membership;
  checks().members_changed(member(), members);
  if (members->is_joint()) host_.reach(HostMoment::joint);
}

void SimReplica::flushed() {
  if (std::exchange(traced_state_, state()) != state()) note(state_name(state()));
  witness_checks_.flushed(driver(), state());
  if (!leads()) return;
  require(!host_.is_impostor(), "identity: ", member(), " leads with a new data directory");
  checks().leads(member(), driver().term());
}

bool SimReplica::is_expected(const Error& error) const {
  // A heartbeat may tell an impostor of its lost entries before it is refused.
  if (host_.is_impostor())
    return error == Errc::store_mismatch || error == Errc::removed || error == Errc::corrupt_data;
  return (error == Errc::storage_failed && host_.disk().is_failing()) ||
         (error == Errc::state_machine_failed && !jobs_.state()) ||
         (error == Errc::invariant_violated && has_spoiled_batch_);
}

void SimReplica::failed(const Error& error) {
  SimGroup& its = world_.group(group());
  if (error == Errc::removed && !host_.is_impostor()) {
    its.checks.dismissed(member());
    its.dismissed.insert(member());
    world_.mark("removed replica stops", host_.id(), group());
  } else {
    require(is_expected(error), "isolation: ", member(), " stops with: ", error.message());
    world_.mark(host_.is_impostor() ? "impostor is refused" : "replica fails", host_.id(), group());
  }
  its.disturb(world_.clock.now());
  post(SimTime(0), [this] { end(); });
}

// --- sleep

bool SimReplica::is_leading(NodeId leader) const {
  const SimReplica* other = host_.find_elsewhere(replica_->peers().host_of(leader), group());
  return other != nullptr && other->member() == leader && other->leads() &&
         other->driver().term() == driver().term();
}

void SimReplica::check_sleep() {
  const auto leader = driver().soft_state().leader;
  if (!leader || leads() || has_ended() || host_.is_impostor()) {
    ticks_without_leader_ = ticks_of_silence_ = 0;
    return;
  }
  const bool is_silent = !host_.was_heard(replica_->peers().host_of(*leader), host_.last_tick());
  if (!is_silent) ticks_of_silence_ = 0;
  if (state() == hub::Replica::State::waiting) return;
  const bool is_asleep = state() == hub::Replica::State::asleep;
  const std::uint32_t limit = 2 * world_.settings.hub.election_timeout_ticks;
  // A faulty path may hold a notice back for any time.
  const bool is_misled =
      is_asleep && !is_leading(*leader) && world_.clock.now() >= world_.paths_faulty_until;
  ticks_without_leader_ = is_misled ? ticks_without_leader_ + 1 : 0;
  world_.last_group = group();
  require(ticks_without_leader_ <= limit,
          "sleep: ",
          member(),
          " has slept for two election timeouts under a leader that is none");

  // The election timer stands still while the log is full, also for the ticks missed in sleep.
  const bool may_campaign = driver().membership()->is_voter(member()) && driver().is_idle();
  const bool is_counted = is_silent && !driver().is_log_full() && (is_asleep || may_campaign);
  ticks_of_silence_ = is_counted ? ticks_of_silence_ + 1 : 0;
  require(ticks_of_silence_ <= limit + 1,
          "failover: ",
          member(),
          " still follows a leader whose host has been silent for two election timeouts");
}

}  // namespace raftkit::testing
