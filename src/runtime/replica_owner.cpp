#include "runtime/replica_owner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/no_throw.hpp"
#include "core/lineage.hpp"
#include "driver/peers/era.hpp"
#include "runtime/group_manager.hpp"

namespace raftkit::runtime {

namespace {

/// The mark is committed, and no later one is applied. A replica that has just started may know
/// less than its log has told.
void add_mark(hub::Notice& inquiry, const std::optional<core::Mark>& mark, Index applied) {
  if (!mark || std::max(mark->entry.index, applied) < inquiry.marked_index) return;
  inquiry.mark = mark->number;
  inquiry.marked_index = std::max(mark->entry.index, applied);
}

}  // namespace

std::shared_ptr<Node> ReplicaOwner::find(GroupId group) const {
  const std::lock_guard lock(mutex_);
  const auto found = running_.find(group);
  return found == running_.end() ? nullptr : found->second;
}

std::shared_ptr<Node> ReplicaOwner::lend(GroupId group) const {
  const std::lock_guard lock(mutex_);
  const auto found = running_.find(group);
  return found == running_.end() || hidden_.contains(group) ? nullptr : found->second;
}

std::size_t ReplicaOwner::max_command_bytes_of(GroupId group) const {
  NodeOptions options = node_options_of(manager_.options());
  if (tune_) base::ignore_exceptions([&] { tune_(group, options); });
  return options.max_command_bytes;
}

std::map<GroupId, std::uint64_t> ReplicaOwner::held() const {
  std::map<GroupId, std::uint64_t> ticks;
  for (const auto& [group, since] : stopped_) {
    if (now_ >= since + patience_ticks()) ticks[group] = now_ - since;
  }
  return ticks;
}

void ReplicaOwner::hide(const std::set<GroupId>& groups) {
  const std::lock_guard lock(mutex_);
  hidden_ = groups;
}

Errc ReplicaOwner::failure_of(const ReplicaId& replica) const {
  const auto found = not_created_.find(replica.group);
  const bool is_its = found != not_created_.end() && found->second.first == replica.member;
  return is_its ? found->second.second : Errc{};
}

bool ReplicaOwner::is_removed(GroupId group) const {
  const auto slot = slots_.find(group);
  const auto stored = engine_.hub().catalog().member_of(group);
  if (slot == slots_.end() || !stored) return false;
  return std::ranges::any_of(slot->second.orders, [&](const Order& order) {
    return !order.start && order.only_if_stored == stored;
  });
}

// --- orders

void ReplicaOwner::add(GroupId group, Order order) {
  if (engine_.is_finished()) return order.done(Error(Errc::stopped, "the host has stopped"));
  if (order.only_if_idle && slots_.contains(group) && !slots_.at(group).orders.empty()) return;
  if (order.start && order.start->seed) slots_[group].seeded_generation = order.start->generation;
  slots_[group].orders.push_back(std::move(order));
  advance(group);
}

void ReplicaOwner::advance(GroupId group) {
  Slot& slot = slots_.at(group);
  if (slot.is_busy) return;
  for (; !slot.orders.empty(); slot.orders.pop_front()) {
    Order& order = slot.orders.front();
    if (auto outcome = settle(group, order)) {
      order.done(*std::move(outcome));
      continue;
    }
    if (slot.replica != nullptr) return slot.replica->node->impl_->stop({});
    slot.is_busy = true;
    if (order.start) return begin_start(group, slot);
    std::vector<NodeId> departures;
    if (order.only_if_stored) {  // The group has removed it.
      departures.push_back(hub::departure_of(0));
      if (slot.seeded_generation != 0)
        departures.push_back(hub::departure_of(slot.seeded_generation));
    }
    return manager_.erase_group(
        group,
        [this, group](Result<void> erased) { end_order(group, std::move(erased)); },
        std::move(departures));
  }
  if (!slot.has_run) slots_.erase(group);
}

std::optional<Result<void>> ReplicaOwner::settle(GroupId group, const Order& order) const {
  if (is_stopping_) return Error(Errc::stopped, "the host has stopped");
  const hub::Catalog& catalog = engine_.hub().catalog();
  const auto stored = catalog.member_of(group);
  if (order.only_if_stored && order.only_if_stored != stored) return Error(Errc::not_found);
  if (!order.start) return std::nullopt;
  const ReplicaOptions& start = *order.start;
  const bool is_new_history = start.seed || start.generation != 0;
  const std::string name = "group " + std::to_string(group.value);
  if (stored && (is_new_history || (order.invited && order.invited->id != stored)))
    return Error(
        Errc::already_exists,
        "this host stores member " + to_string(*stored) + " of " + name + ": erase it first");
  // A newer backup under the same name would give other member IDs, and so a second group.
  const bool is_used_up = is_new_history
                              ? catalog.is_erased({group, hub::departure_of(start.generation)})
                              : catalog.has_erased(group);
  if (!stored && !order.invited && is_used_up)
    return Error(Errc::removed,
                 name +
                     " was erased on this host. Move a replica here, or found the group again with "
                     "a new generation");
  if (!stored && !order.invited &&
      !std::ranges::contains(start.founders, manager_.options().self.id, &Member::id))
    return Error(Errc::not_found,
                 name + " is not stored on this host, which is not among its initial members");
  const auto node = find(group);
  if (node != nullptr && !node->status().failure && !start.force_new_group) return Result<void>();
  return std::nullopt;
}

void ReplicaOwner::end_order(GroupId group, Result<void> outcome) {
  if (engine_.is_finished()) return;
  Slot& slot = slots_.at(group);
  if (!manager_.is_stored(group)) {
    doubts_.erase(group);
    restarts_.erase(group);
    slot.has_run = false;
  }
  manager_.publish_status();
  slot.orders.front().done(std::move(outcome));
  slot.orders.pop_front();
  slot.is_busy = false;
  advance(group);
}

void ReplicaOwner::in_background(std::function<void()> work, std::function<void()> then) {
  ++jobs_;
  engine_.apply_pool().write([this, work = std::move(work), then = std::move(then)] {
    work();
    manager_.in_strand([this, then] {
      if (engine_.is_finished()) return;
      --jobs_;
      then();
      manager_.go_on_stopping();
    });
  });
}

// --- starting

void ReplicaOwner::begin_start(GroupId group, Slot& slot) {
  slot.replica = std::make_shared<Replica>();
  const Order& order = slot.orders.front();
  const auto start = std::make_shared<Preparation>(
      Preparation{*order.start, order.invited, engine_.hub().catalog().member_of(group)});
  in_background(
      [this, group, start, &replica = *slot.replica] {
        start->outcome = base::no_throw(Errc::state_machine_failed,
                                        [&] { return prepare(group, *start, replica); });
      },
      [this, group, start] { launch(group, *start); });
}

Result<void> ReplicaOwner::prepare(GroupId group, Preparation& start, Replica& replica) const {
  if (is_stopping_) return Error(Errc::stopped, "the host has stopped");
  const ReplicaOptions& given = start.given;
  start.options = {node_options_of(manager_.options()),
                   given.seed,
                   given.generation,
                   given.force_new_group,
                   given.level};
  NodeOptions& node = start.options.node;
  node.promote_learners = false;
  std::optional<bool> is_witness;
  if (start.invited) {
    node.join = true;
    node.self.id = start.invited->id;
    is_witness = start.invited->is_witness;
  }
  if (start.stored) {
    const auto described = driver::describe_stored(engine_.log(), group, *start.stored);
    if (!described) return described.error();
    start.described = *described;
    if (described->is_witness) is_witness = described->is_witness;
    if (!is_witness)
      return Error(Errc::not_caught_up,
                   "the replica has no data yet, and starts when its leader calls it");
  } else if (!start.invited) {
    node.bootstrap = founding_membership(given.founders);

    is_witness = node.bootstrap->is_witness(node.self.id);
  }
  node.self.is_witness = is_witness.value_or(false);
  if (tune_) tune_(group, node);
  if (node.self.is_witness) return {};
  auto machine = base::not_null(Errc::state_machine_failed,
                                "the factory of state machines",
                                make_state_machine_(group, !start.stored));
  if (!machine) return std::move(machine).error();
  replica.machine = *std::move(machine);
  return {};
}

void ReplicaOwner::launch(GroupId group, Preparation& start) {
  if (start.described) doubt({group, *start.stored}, *start.described);
  if (!start.outcome) return end_start(group, start.outcome.error());
  StateMachine* machine = slots_.at(group).replica->machine.get();
  ++jobs_;  // The host's stop must wait for the state machine's destructor if the start fails.
  manager_.start_group(group,
                       std::move(start.options),
                       machine != nullptr ? *machine : witness_state_machine(),
                       [this, group](Result<std::shared_ptr<Group>> started) {
                         --jobs_;
                         if (!engine_.is_finished()) end_start(group, std::move(started));
                       });
}

void ReplicaOwner::end_start(GroupId group, Result<std::shared_ptr<Group>> started) {
  Slot& slot = slots_.at(group);
  if (!started) {
    const Error& error = started.error();
    if (error == Errc::removed && !manager_.is_stored(group)) {
      // The factory may have made files for a replica that was erased.
      slot.orders.emplace(std::next(slot.orders.begin()));
    } else if (error == Errc::not_caught_up) {
      // The leader's next invitation must start it, even if it has stopped or failed before.
      slot.has_run = false;
      manager_.failed_.erase(group);
    } else if (error != Errc::stopped) {
      manager_.note_failure(group, error);
      if (const auto& invited = slot.orders.front().invited)
        not_created_.insert_or_assign(group, std::pair(invited->id, driver::code_of(error)));
      engine_.log_sink().log(LogLevel::error,
                             "replica_not_started",
                             error.message(),
                             {{"group", std::to_string(group.value)}});
    }
    return destroy(group, [this, group, error] { end_order(group, error); });
  }
  slot.replica->node = std::unique_ptr<Node>(new Node(*std::move(started)));
  slot.has_run = true;
  not_created_.erase(group);
  slot.replica->is_lent = true;
  {
    const std::lock_guard lock(mutex_);
    running_[group] = {slot.replica->node.get(),
                       [replica = slot.replica](Node*) { replica->is_lent = false; }};
  }
  end_order(group, {});
}

/// Only a new attempt shows whether the cause has passed. A command that always throws does no more
/// harm at the next start than at the last.
void ReplicaOwner::restart_failed() {
  constexpr std::array may_pass = {Errc::state_machine_failed,
                                   Errc::io_error,
                                   Errc::out_of_space,
                                   Errc::overloaded,
                                   Errc::already_locked,
                                   Errc::timed_out,
                                   Errc::unavailable};
  const HostOptions& options = manager_.options();
  if (options.restart_pause.count() == 0) return;
  const auto first =
      static_cast<std::uint64_t>(options.restart_pause / options.heartbeat_interval) + 1;
  const std::uint64_t longest = 128 * first;
  for (const auto& [group, failed] : manager_.failed_) {
    const auto slot = slots_.find(group);
    if (!std::ranges::contains(may_pass, driver::code_of(failed.error)) ||
        (slot != slots_.end() && (slot->second.replica != nullptr || !slot->second.orders.empty())))
      continue;
    Restarts& next = restarts_[group];
    if (!std::exchange(next.is_planned, true)) {
      next.pause = now_ > next.at + longest ? first : std::clamp(2 * next.pause, first, longest);
      next.at = now_ + next.pause;
    }
    if (now_ < next.at) continue;
    next.is_planned = false;
    engine_.log_sink().log(LogLevel::info,
                           "replica_restart",
                           "starting a replica again after its failure",
                           {{"group", std::to_string(group.value)}});
    add(group, {.start = ReplicaOptions(), .only_if_stored = failed.member});
  }
}

// --- stopping

void ReplicaOwner::on_stopped(GroupId group) {
  {
    const std::lock_guard lock(mutex_);
    running_.erase(group);
  }
  if (is_stopping_) return;
  stopped_.emplace(group, now_);
  release_stopped();
}

void ReplicaOwner::release_stopped() {
  std::erase_if(stopped_, [this](const auto& each) {
    const GroupId group = each.first;
    Slot& slot = slots_.at(group);
    if (slot.replica->is_lent) return false;
    slot.is_busy = true;
    destroy(group, [this, group] {
      slots_.at(group).is_busy = false;
      advance(group);
    });
    return true;
  });
}

void ReplicaOwner::destroy(GroupId group, const std::function<void()>& then) {
  in_background(
      [&replica = *slots_.at(group).replica] {
        replica.node.reset();
        replica.machine.reset();
      },
      [this, group, then] {
        slots_.at(group).replica.reset();
        then();
      });
}

void ReplicaOwner::stop() {
  is_stopping_ = true;
  stopped_.clear();
  for (auto next = slots_.begin(); next != slots_.end();)
    advance((next++)->first);
}

void ReplicaOwner::close() {
  for (auto& [group, slot] : std::exchange(slots_, {})) {
    for (Order& order : slot.orders)
      order.done(Errc::stopped);
    if (slot.replica == nullptr) continue;
    if (slot.replica->node != nullptr) slot.replica->node->impl_->close();
    slot.replica->machine.reset();
  }
  const std::lock_guard lock(mutex_);
  running_.clear();
}

// --- following the groups' memberships

/// Members that have not applied a removal yet may need the removed member's vote for a while.
std::uint64_t ReplicaOwner::patience_ticks() const {
  return std::uint64_t{10} * engine_.options().hub.election_timeout_ticks;
}

void ReplicaOwner::doubt(const ReplicaId& replica, const driver::StoredMember& known) {
  Doubt& own = doubts_.try_emplace(replica.group, Doubt{{}, now_}).first->second;
  own.is_unlisted = !known.is_witness.has_value();
  hub::Notice& inquiry = own.inquiry;
  if (inquiry.from != replica.member)
    inquiry = {hub::NoticeKind::inquire, replica.group, replica.member, {}};
  inquiry.term = known.hard_state.term;
  inquiry.index = known.hard_state.commit;
  inquiry.founding_digest = known.founding_digest;
  add_mark(inquiry, known.mark, {});
}

/// A replica whose disk is full cannot store its removal, and keeps the leader that it has had.
void ReplicaOwner::on_status(const NodeStatus& status) {
  if (status.leader && !status.log_full && !status.stalled &&
      (status.membership->contains(status.id) || status.commit == Index{0})) {
    doubts_.erase(status.group);
    return;
  }
  doubt(status);
  if (!status.failure || *status.failure != Errc::removed) return;
  // A replica that still lists itself was only refused, perhaps by members that have returned to
  // older images. It asks for proof, which groups of 0.3.0 cannot give.
  if (status.membership->contains(status.id) && status.membership->founding_digest != 0) {
    doubts_.at(status.group).since = 0;
    doubts_.at(status.group).is_refused = true;
  } else {
    erase_removed({status.group, status.id}, {});
  }
}

void ReplicaOwner::doubt(const NodeStatus& status) {
  doubt({status.group, status.id},
        {{status.term, {}, status.commit}, status.membership->founding_digest, false});
  add_mark(doubts_.at(status.group).inquiry,
           core::mark_at(status.membership->lineage, status.commit),
           status.applied);
}

void ReplicaOwner::erase_removed(const ReplicaId& replica, std::optional<NodeId> on_word_of) {
  if (engine_.hub().catalog().member_of(replica.group) != replica.member ||
      is_removed(replica.group))
    return;
  engine_.log_sink().log(
      LogLevel::info,
      "replica_erased",
      "erasing a replica that its group has removed",
      {{"group", std::to_string(replica.group.value)},
       {"told_by", on_word_of ? "host " + to_string(*on_word_of) : "its members"}});
  add(replica.group, {.only_if_stored = replica.member});
}

void ReplicaOwner::on_placement(NodeId host, const hub::Notice& notice) {
  if (engine_.is_finished()) return;
  const GroupId group = notice.group;
  const auto slot = slots_.find(group);
  const std::size_t orders = slot == slots_.end() ? 0 : slot->second.orders.size();
  if (notice.kind == hub::NoticeKind::dismiss) {
    // Since the inquiry, the operator may have chosen this replica as the group's survivor.
    const auto asked = doubts_.find(group);
    if (orders == 0 && asked != doubts_.end() && asked->second.inquiry.index == notice.index)
      erase_removed({group, notice.to}, host);
    return;
  }
  // The leader repeats its invitation, which need not pile up behind a slow start.
  const hub::Catalog& catalog = engine_.hub().catalog();
  if (orders > 1 || catalog.is_erased({group, notice.to})) return;
  const auto stored = catalog.member_of(group);
  if (stored && stored != notice.to) {
    // Without check-quorum, a leader that was removed has no other reason to ask.
    if (const auto old = find(group)) {
      const NodeStatus status = old->status();
      // The old replicas of a forced group have returned, and this one is the current one.
      if (driver::era_of(notice.term) < driver::era_of(status.term)) return;
      doubt(status);
    }
    return engine_.log_sink().log(
        LogLevel::warn,
        "replica_in_the_way",
        "a leader has added a new member on this host, which stores another member of the group. "
        "If this goes on, find out which of the two belongs to the current group",
        {{"group", std::to_string(group.value)}});
  }
  // A replica that has failed or was stopped stays as it is.
  const bool has_run = slot != slots_.end() && slot->second.has_run;
  if (stored ? has_run || manager_.has_failed(group) : !notice.is_newcomer) return;
  const Member member{.id = notice.to, .is_witness = notice.is_witness};
  add(group, {.start = ReplicaOptions{}, .only_if_stored = stored, .invited = member});
}

void ReplicaOwner::tick() {
  ++now_;
  release_stopped();
  restart_failed();
  for (const auto& [group, since] : stopped_) {
    if (now_ != since + patience_ticks()) continue;
    engine_.log_sink().log(LogLevel::warn,
                           "replica_in_use",
                           "a stopped replica cannot be started or erased while the application "
                           "keeps the result of Host::find()",
                           {{"group", std::to_string(group.value)}});
  }
  const std::uint64_t election_ticks = engine_.options().hub.election_timeout_ticks;
  if (now_ % election_ticks != 0) return;
  for (auto& [group, doubt] : doubts_) {
    // A replica that is empty or does not run keeps no connection open. It must ask within the ten
    // election timeouts for which the other hosts stay connected after its removal.
    const bool is_urgent = find(group) == nullptr || doubt.inquiry.index == Index{0};
    const std::uint64_t pause = is_urgent ? 3 * election_ticks : patience_ticks();
    if (now_ < doubt.since + pause) continue;
    doubt.since = now_;
    // It can neither run to be set aside nor survive a recovery, so it asks as an empty one does.
    if (doubt.is_unlisted && is_superseded(doubt)) doubt.inquiry.index = Index{0};
    if (const auto running = engine_.find(group)) {  // It may have replayed its log since.
      const driver::Driver& own = running->replica().driver();
      add_mark(doubt.inquiry,
               core::mark_at(own.membership()->lineage, own.applied_index()),
               own.applied_index());
    }
    engine_.hub().inquire(doubt.inquiry);
  }
  restart_refused();
}

bool ReplicaOwner::is_superseded(const Doubt& doubt) const {
  return manager_.layer_ != nullptr &&
         manager_.layer_->era_of(doubt.inquiry.group) > driver::era_of(doubt.inquiry.term);
}

/// After a recovery, no member can prove a removal from the old history. The placement sets such a
/// replica aside, for which it must run.
void ReplicaOwner::restart_refused() {
  std::vector<ReplicaId> refused;
  for (auto& [group, doubt] : doubts_) {
    if (!doubt.is_refused || !is_superseded(doubt)) continue;
    doubt.is_refused = false;
    refused.push_back({group, doubt.inquiry.from});
  }
  for (const ReplicaId& each : refused)
    add(each.group, {.start = ReplicaOptions(), .only_if_stored = each.member});
}

}  // namespace raftkit::runtime
