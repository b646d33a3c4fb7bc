// What the runtime reports about one member, on its way to the checks.
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "testing/simulation/endings/sim_images.hpp"
#include "testing/simulation/endings/sim_lasting_faults.hpp"
#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/hosts/sim_replica.hpp"
#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

SimChecks& SimReplica::checks() const {
  world_.last_group = group_->id;
  return group_->checks;
}

void SimReplica::check_state(Index index) const {
  if (lists_ != nullptr) checks().holds(id_, index, lists_->state().lists);
}

void SimReplica::on_recovered(runtime::Group& group, const driver::Recovered& recovered) {
  // A founder with a generation derives its member ID after its options were chosen.
  if (world_.returns != nullptr && host_.log().member_of(group_->id) != id_) {
    id_ = host_.log().member_of(group_->id).value();
    group_->replicas.emplace(id_, this);
    checks().added(id_, group_->first);
  }
  const NodeOptions& options = host_.options().node;
  if (promise_) bound_until_ = {};  // A newer promise is committed.
  const milliseconds promise = promise_.value_or(milliseconds(0));
  if (!options.lease_reads || promise > options.election_timeout)
    bound_until_ = world_.now() + promise * 4 / 5;  // Its clock may be fast.
  if (!recovered.lost) promise_ = {};
  if (host_.has_changed_limit()) note_large_entries();
  world_.marks.hit_if(recovered.lost.has_value(), "damage: entries are lost");
  if (std::exchange(is_forced_, false)) checks().forced(id_);
  checks().started(id_, recovered);
  if (world_.images != nullptr) world_.guarded([this] { world_.images->on_started(*this); });
  if (lists_ != nullptr && group_->is_on_disk && !recovered.damage)
    check_state(lists_->state().applied);
  group_->marks.started(id_, world_.now(), recovered);
  group_->history.is_up(host_.id());
  note("start", recovered.initial.applied.value, id_.value);
  ++starts_;
  runtime_ = group.shared_from_this();
  is_starting_ = world_.options.owned;
  ticks_without_leader_ = ticks_of_silence_ = 0;
  awaits_first_restore_ = recovered.restore.has_value();
  has_verdict_ = recovered.verdict.has_value();
}

/// A move draws the ID of its new member by itself.
void SimReplica::note_newcomers(const PersistBatch& batch) {
  for (const Entry& entry : batch.append) {
    if (entry.type != EntryType::membership) continue;
    const auto change = decode_membership_change(entry.payload);
    for (const auto& [operation, member, must_be_member] : change.value().steps) {
      if (member.host == NodeId{0} || group_->replicas.contains(member.id)) continue;
      world_.hosts.at(member.host)->add_replica(*group_, member.id);
      if (world_.placement != nullptr && world_.returns == nullptr)
        world_.placement->judge().check_move(*group_, *world_.hosts.at(member.host));
    }
  }
}

/// A learner that has never had a state may be unable to get one.
void SimReplica::check_promotions(const PersistBatch& batch) const {
  for (const Entry& entry : batch.append) {
    if (entry.type != EntryType::membership || entry.id.term != driver().term() || !leads())
      continue;
    const auto change = decode_membership_change(entry.payload);
    for (const auto& [operation, member, must_be_member] : change.value().steps) {
      if (operation != MemberOperation::make_voter ||
          !driver().membership()->is_learner(member.id) || !must_be_member)
        continue;
      require(group_->replicas.at(member.id)->has_had_state_,
              "promotion: ",
              member.id,
              " is promoted before it has a state");
    }
  }
}

/// An entry that was chosen before the limit fell may not be known as committed to the next leader.
void SimReplica::note_large_entries() {
  for (const auto& [id, replica] : group_->replicas) {
    const LogImage& log = checks().written_log(id);
    for (Index index = log.base().index + 1; log.holds(index); index = index + 1) {
      if (!can_receive(log.at(index))) last_too_large = std::max(last_too_large, index);
    }
  }
}

bool SimReplica::can_receive(const Entry& entry) const {
  constexpr std::size_t envelope_bytes = 1024;
  return entry.payload.size() + envelope_bytes <= host_.options().max_message_bytes || is_witness();
}

bool SimReplica::waits_for_large_entry() const {
  const SimReplica* leader = group_->leader();
  return last_too_large > (leader == nullptr ? group_->checks.oracle().last_chosen()
                                             : leader->driver().status().commit);
}

/// A leader knows a limit once its member has published it.
void SimReplica::check_sizes(const PersistBatch& batch) const {
  for (const Entry& entry : batch.append) {
    if (entry.id.term != driver().term() || !leads()) continue;
    for (const auto& [id, replica] : group_->replicas) {
      if (replica->can_receive(entry)) continue;
      const Member* member = driver().membership()->find(id);
      require(member == nullptr || member->settings.max_payload_bytes == 0 ||
                  world_.marks.excuses(replica->host().has_changed_limit(),
                                       "excuse: a member's limit has changed"),
              "limits: ",
              id_,
              " appends a command that ",
              id,
              " cannot receive");
      replica->last_too_large = entry.id.index;
    }
  }
}

void SimReplica::on_write(PersistBatch& batch) {
  check_promotions(batch);
  if (world_.options.unequal) check_sizes(batch);
  if (world_.options.owned) note_newcomers(batch);
  witness_checks_.stores(batch);
  checks().wrote(id_, batch, driver().soft_state(), driver().membership());
  if (world_.options.owned) group_->check_member_ids();
  group_->marks.wrote(id_, batch, driver());
  // A leader that has yet to restore the founders' state does not know where the time begins.
  // One that was paused may have stamped these entries long before it writes them.
  if (leads() && keeps_time() && world_.now() > host_.faults.resumed_at + milliseconds(5) &&
      driver().applied_index() >= group_->first.last.index)
    group_->time.appended(batch, driver().term(), world_.now());
  if (batch.id == driver::kLogRepair)
    world_.marks.hit("damage",
                     batch.snapshot ? "entries are replaced by a state" : "entries are sent again");
  if (batch.sync_hard_state) host_.reach(SimMoment::vote);
  if (!batch.append.empty()) host_.reach(SimMoment::append);
  if (batch.truncate_from) host_.reach(SimMoment::truncation);
  if (batch.snapshot) host_.reach(SimMoment::install);

  if (batch.append.empty() || !std::exchange(spoils_batch_, false)) return;
  for (Entry& entry : batch.append)
    ++entry.id.index;
  has_spoiled_batch_ = true;
  group_->disturb();
}

// --- the state machine

void SimReplica::on_applied(const driver::ApplyBatch& batch) {
  require(!has_skipped_, "damage: ", id_, " applies commands to a state that has missed some");
  checks().applied(id_, batch);
  if (!checks().is_off()) group_->time.applied(batch);
  has_had_state_ = true;
  // A witness is released when it has stopped, although its worker may have a batch left.
  if (world_.images != nullptr && runtime_ != nullptr) world_.images->on_applied(*this, batch);
  if (world_.lasting != nullptr) world_.lasting->on_applied(group_->id, batch);
  if (!batch.own.empty()) members_changed_at_ = world_.now();
  note("applied", batch.last.index.value, batch.last.term.value);
}

void SimReplica::on_restored(const SnapshotMeta& snapshot) {
  world_.marks.hit_if(checks().durable_log(id_).base().index > snapshot.last.index,
                      "snapshot: followed by a newer one before it was restored");
  if (files_) files_->made_durable();
  awaits_first_restore_ = has_skipped_ = false;
  checks().restored(id_, snapshot);
  check_state(snapshot.last.index);
  has_had_state_ = true;
  if (world_.images != nullptr) world_.images->on_restored(*this);
  note("restored", snapshot.last.index.value);
}

void SimReplica::on_skipped(Index last) {
  if (!world_.options.damage) return;  // The node is about to fail.
  has_skipped_ = true;
  awaits_first_restore_ = false;
  checks().restored(id_, checks().oracle().meta_at(last));
  group_->disturb();
  note("skipped", last.value);
}

void SimReplica::on_replayed(const driver::ApplyBatch& batch) {
  world_.guarded([&] { checks().answered(id_, batch); });
}

void SimReplica::on_rebuilt(Index last) {
  has_skipped_ = false;
  require(lists_ == nullptr || lists_->state().applied == last,
          "damage: the repaired state of ",
          id_,
          " is not at ",
          last);
  check_state(last);
  note("repaired", last.value);
}

void SimReplica::on_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (!outcome) {
    const Error& error = outcome.error();
    return require(files_ || error == Errc::damaged || has_skipped_ ||
                       error == Errc::state_machine_failed || host_.log().is_excused(error),
                   "storage: a snapshot cannot be saved: ",
                   error.message());
  }
  if (files_ && machine_->kind() == StateMachineKind::on_disk) files_->made_durable();
  note("snapshot", snapshot.last.index.value);
  host_.reach(SimMoment::compaction);
}

// --- the driver

void SimReplica::on_event(const Event& event) {
  group_->marks.happened(id_, event);
  world_.marks.hit_if(
      std::holds_alternative<event::TransferStarted>(event) && driver().is_log_full(),
      "disk: full leader hands over");
  if (const auto* transfer = std::get_if<event::TransferStarted>(&event))
    check_successor(transfer->target);
  // After one replacement the log is a prefix of the leader's, which never changes its own.
  require(!std::holds_alternative<event::SuffixReplaced>(event) ||
              !std::exchange(has_replaced_entries_, true),
          "truncation: ",
          id_,
          " replaces entries that it got from its present leader");
  const auto* change = std::get_if<event::RoleChanged>(&event);
  if (change == nullptr) return;
  has_replaced_entries_ = false;

  world_.last_group = group_->id;
  group_->history.has_role(host_.id(), change->role, change->term);
  note(to_string(change->role), change->term.value, change->leader ? change->leader->value : 0);
  witness_checks_.takes_role(change->role);
  const bool is_allowed = change->role == Role::candidate
                              ? !group_->keeps_term
                              : change->role != Role::pre_candidate || !group_->keeps_quiet;
  world_.expect(is_allowed, "isolation: ", id_, " campaigns in a group that no fault has touched");
  if (world_.options.unequal && !checks().is_off()) check_leases(change->role);
}

/// The leader has chosen between its last flush and now, and a report may have come meanwhile. (C4)
void SimReplica::check_successor(NodeId target) const {
  world_.expect(
      !std::ranges::contains(unfit_, target) || driver().reports().health_of(target).works(),
      "hand-over: ",
      id_,
      " hands over to ",
      target,
      ", which has reported that it does not work");
}

/// A client would rarely read the right key at the right moment.
void SimReplica::check_leases(Role role) {
  require(role != Role::pre_candidate || world_.now() >= bound_until_,
          "leases: ",
          id_,
          " campaigns although it has promised before its restart to wait");
  if (role == Role::leader) bound_until_ = {};  // The old leader has handed over.
  // The old replicas of a forced group go on as a group of their own.
  if (role != Role::leader || group_ != &world_.groups.at(group_->id)) return;
  for (const auto& [id, other] : group_->replicas) {
    if (other->group_ != group_ || !other->leads() || other->driver().term() >= driver().term())
      continue;
    const auto look = [other = other, term = other->driver().term()] {
      require(!other->leads() || other->driver().term() != term || other->checks().is_off(),
              "leases: ",
              other->id(),
              " serves a read although a later leader was elected");
    };
    other->read(look, [](error_code) {});
  }
}

void SimReplica::on_stall(const driver::StallReport& report) {
  world_.marks.hit_if(report.stage == driver::StallReport::Stage::handing_over,
                      "disk: hung leader hands over");
  note("stall", static_cast<std::uint64_t>(report.part), static_cast<std::uint64_t>(report.stage));
}

void SimReplica::on_status_changed() {
  is_starting_ = false;
  if (!host_.is_up()) return;
  const MembershipPtr members = driver().status().membership;
  checks().members_changed(id_, members);
  group_->marks.members_changed(id_, driver(), members);
  if (members->is_joint()) host_.reach(SimMoment::joint);
}

void SimReplica::on_flushed() {
  if (!world_.do_timers_run) clear_timer();
  group_->marks.looked(id_, driver());
  require(!awaits_first_restore_ || driver().applied_index() == Index{0},
          "reads: ",
          id_,
          " counts a snapshot as applied that it has yet to restore");
  if (driver().is_published() && !driver().leads())
    promise_ = milliseconds(driver().options().self.settings.promise_milliseconds);
  const std::optional<base::Verdict>& verdict = driver().probation().verdict();
  if (!std::exchange(has_verdict_, verdict.has_value()) && verdict && world_.images != nullptr)
    world_.images->on_verdict(*this, {Errc::corrupt_data, verdict->describe()});
  const auto unfit_before = std::exchange(unfit_, {});
  if (driver().soft_state().role != Role::leader) return;
  for (const NodeId voter : driver().membership()->voters) {
    if (driver().reports().health_of(voter).works()) continue;
    // The event of a transfer waits for the next Ready, so the report may be newer than the choice.
    if (driver().status().transfer_target != voter || std::ranges::contains(unfit_before, voter))
      unfit_.push_back(voter);
  }
  // Nobody could tell a sole voter that it is not the original.
  require(!host_.is_impostor() || world_.marks.excuses(driver().membership()->voters.size() == 1,
                                                       "excuse: a copy of a sole voter"),
          "identity: ",
          id_,
          " leads, although it is a copy or has a new data directory");
  checks().leads(id_, driver().term());
  if (world_.options.witness && world_.images == nullptr)
    witness_checks_.flushed(driver(), state());
}

bool SimReplica::is_expected(const Error& error) const {
  // A heartbeat may tell an impostor of its lost entries before it is refused.
  if (host_.is_impostor())
    return error == Errc::store_mismatch || error == Errc::removed ||
           error == Errc::duplicate_member || (error == Errc::corrupt_data && !host_.is_node());
  return error == Errc::removed || (error == Errc::invariant_violated && has_spoiled_batch_) ||
         error.message().contains(ListMachine::kInjectedFault);
}

void SimReplica::on_failed(const Error& error) {
  world_.last_group = group_->id;
  if (world_.images != nullptr && SimImages::is_verdict(error)) {
    world_.images->on_verdict(*this, error);
  } else if (error == Errc::not_supported && !host_.is_upgraded && !world_.is_level_held) {
    // A group whose level had risen was moved here. The operator upgrades this machine, too.
    world_.faults_ended = world_.now();
    for (auto& [id, each] : world_.groups)
      each.disturb();
    host_.stop();
  } else if (!is_expected(error)) {
    host_.require_disk_fault(error, SimHost::Stage::running);
    world_.marks.hit_if(host_.log().is_damaged(), "damage: found by a running node");
  } else if (host_.is_impostor()) {
    world_.marks.hit("identity: another data directory refused");
  } else if (error == Errc::removed) {
    if (world_.returns == nullptr) checks().dismissed(id_);
    is_dismissed_ = true;
    world_.marks.hit("membership: removed member stops");
  }
  group_->disturb();
  stop();
}

// --- sleep

void SimReplica::check_sleep(SimTime last_tick) {
  const auto leader = driver().soft_state().leader;
  if (!leader || leads() || world_.images != nullptr) {
    ticks_without_leader_ = ticks_of_silence_ = 0;
    return;
  }
  const SimReplica& other = *group_->replicas.at(*leader);
  const bool is_silent = !host_.traffic().was_heard(other.host().id(), last_tick);
  if (!is_silent) ticks_of_silence_ = 0;
  if (state() == hub::Replica::State::waiting) return;

  const bool is_asleep = state() == hub::Replica::State::asleep;
  const std::uint32_t limit =
      2 * driver().options().raft.election_timeout_ticks *
          static_cast<std::uint32_t>(driver().reports().timeout_factor()) +
      (world_.options.unequal ? 20 : 0);  // It may keep the promise of an earlier run.
  const bool is_leading = other.leads() && other.driver().term() == driver().term();
  // A faulty path may hold a notice back for any time.
  const bool is_misled = is_asleep && !is_leading && world_.were_paths_whole_for(seconds(2));
  ticks_without_leader_ = is_misled ? ticks_without_leader_ + 1 : 0;
  world_.last_group = group_->id;
  world_.expect(ticks_without_leader_ <= limit,
                "sleep: ",
                id_,
                " has slept for two election timeouts under a leader that is none");

  // The election timer stands still while the log is full, also for the ticks missed in sleep.
  const bool may_campaign = driver().membership()->is_voter(id_) && driver().is_idle();
  const bool is_counted = is_silent && !driver().is_log_full() && (is_asleep || may_campaign);
  ticks_of_silence_ = is_counted ? ticks_of_silence_ + 1 : 0;
  world_.expect(ticks_of_silence_ <= limit + 1,
                "failover: ",
                id_,
                " still follows a leader whose host has been silent for two election timeouts");
}

}  // namespace raftkit::testing
