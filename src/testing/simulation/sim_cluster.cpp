#include "testing/simulation/sim_cluster.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>

#include "testing/simulation/checks/sim_progress.hpp"
#include "testing/simulation/endings/sim_move_mistakes.hpp"
#include "testing/simulation/faults/sim_damage.hpp"

namespace raftkit::testing {

namespace {

bool cuts_paths(const SimFaultStep& step) {
  return step.fault == SimFault::split || step.fault == SimFault::isolate_leader ||
         step.fault == SimFault::mute || step.fault == SimFault::deafen ||
         step.fault == SimFault::bridge;
}

/// The endings of a placed cluster replace the checks that damage and a restore need.
bool has_placed_ending(const SimulationOptions& options) {
  return options.placed && !options.command && !options.damage && !options.back_up_and_restore;
}

}  // namespace

void SimCluster::run() {
  try {
    const SimFaultPlan plan = options_.faults ? *options_.faults : make_fault_plan(options_);
    begin(plan);
    follow(plan);
    finish();
  } catch (const CheckFailed& failure) {
    report_.failure = failure.what();
    report_.has_failed_to_converge = dynamic_cast<const NoConvergence*>(&failure) != nullptr;
  } catch (const std::exception& thrown) {
    report_.failure = std::string("state machine: exception: ") + thrown.what();
  }
  if (report_.failure && world_.groups.size() > 1)
    *report_.failure += "\n  the last group checked was " + std::to_string(world_.last_group.value);
  count();
}

// --- the beginning

void SimCluster::begin(const SimFaultPlan& plan) {
  if (std::ranges::contains(plan, SimFault::replay, &SimFaultStep::fault))
    world_.network.keep_what_is_sent();
  if (options_.placed) world_.placement = &placement_.emplace(world_);
  // A placed group may not exist yet when it would begin to rest, and a program's needs commands.
  const std::size_t resting =
      options_.placed && options_.command ? 0 : (world_.client_groups() + 1) / 4;
  const std::size_t busy_groups = world_.client_groups() - resting;
  for (auto& [id, group] : world_.groups) {
    SimClients& clients = clients_.emplace_back(world_, group);
    clients.start();
    if (id.value >= busy_groups) world_.clock.after(seconds(2), [&clients] { clients.stop(); });
  }
  if (world_.origin != nullptr && options_.on_restore)
    options_.on_restore(world_.origin->meta.last.index);
  operator_.start();
  // The watchers of other seeds need the spare list to stay as it is.
  if (options_.placed && !options_.command && options_.seed % 3 == 1) cuts_.start();

  // One of them begins with an empty log, and the other with the initial membership.
  if (world_.origin != nullptr) return join_after_restore(2);
  if (options_.back_up_and_restore) plan_backup(world_, backup_);

  // Of two voters either can end the leadership. Hosts move their leaders.
  const bool are_faults_mild = std::ranges::all_of(plan, cuts_paths) &&
                               world_.settings.are_leaders_stable() && options_.nodes > 2;
  if (!world_.has_hosts() && !options_.witness && !options_.unequal &&
      (plan.empty() || are_faults_mild))
    check_leaders();
}

/// A member that joins before the first compaction must get the backup's state too, although the
/// leader still has every entry that it has ever appended.
void SimCluster::join_after_restore(std::uint32_t count) {
  // For join(), these numbers mean a learner that is promoted, and one that stays a learner.
  constexpr std::uint32_t promoted = 70;
  constexpr std::uint32_t not_promoted = 326;
  if (count == 0 || world_.is_healed) return;
  if (placement_) {
    while (count-- > 0)
      placement_->add_host({});
    return;
  }
  const SimGroup& group = world_.group({});
  SimReplica* const by = group.leader();
  const bool is_ready = by != nullptr && !group.checks.has_pending_change() &&
                        by->driver().applied_index() > group.first.last.index;
  if (is_ready &&
      operator_.join(*by, chance(world_.random, 50) ? promoted : not_promoted) != nullptr)
    --count;
  world_.clock.after(milliseconds(50), [this, count] { join_after_restore(count); });
}

// --- the faults

void SimCluster::follow(const SimFaultPlan& plan) {
  for (const SimFaultStep& step : plan) {
    world_.run_for(step.at - faults_.plan_time());
    if (!world_.is_cut_short()) apply(step);
  }
  world_.run_for(options_.duration - faults_.plan_time());

  // Some random plans find little to do; every run is to show three kinds of fault. These always
  // do.
  for (const SimFault fault : {SimFault::clock, SimFault::slow_disk, SimFault::deafen}) {
    if (options_.faults || world_.is_cut_short() || faults_.kinds() >= 3) return;
    apply({{}, fault, 0, 0, milliseconds(500)});
    world_.run_for(seconds(1));
  }
}

void SimCluster::apply(const SimFaultStep& step) {
  const SimTime timeout = world_.settings.node.election_timeout;
  if (step.fault == SimFault::check_progress) {
    // The transport takes ten seconds to give up a snapshot that a fault has interrupted.
    const SimTime limit = 20 * timeout + seconds(10);
    return faults_.hold([&] {
      report_.progress_checks += require_progress(world_, limit, "progress").size();
      if (placement_) placement_->judge().require_service();
    });
  }

  allow_leaders(step.fault);
  if (!faults_.apply(step)) return;
  ++report_.faults;
  if (step.fault != SimFault::lose_site ||
      world_.marks.excuses(!promises_short_gap(),
                           "excuse: a site is lost under unusual conditions"))
    return;
  faults_.hold([&] {
    for (const milliseconds gap : require_progress(world_, 3 * timeout, "write gap"))
      report_.write_gaps.push_back(gap);
  });
}

/// The bound of docs/expert/witness.md assumes the default timing and accurate clocks. Writes that
/// were forwarded to a lost leader hold memory until they time out, which must not exhaust a limit.
bool SimCluster::promises_short_gap() const {
  const SimSettings& settings = world_.settings;
  const NodeOptions usual;
  return !options_.unequal && settings.node.pre_vote && !settings.has_priorities &&
         settings.has_ample_memory() && settings.node.election_timeout == usual.election_timeout &&
         settings.node.max_pending_bytes == usual.max_pending_bytes &&
         std::ranges::all_of(world_.groups,
                             [](const auto& each) { return each.second.was_in_step; }) &&
         std::ranges::all_of(
             world_.hosts, [](const auto& each) { return each.second->clock().percent() == 100; });
}

/// Leaders stay, from the first one on that all follow: without faults for ever, and each fault of
/// a path may cost a few.
void SimCluster::check_leaders() {
  if (world_.is_healed) return;  // Some members may be forsaken.
  world_.clock.after(milliseconds(50), [this] { check_leaders(); });
  const SimGroup& group = world_.group({});
  const std::size_t leaders = group.checks.oracle().leaders();
  if (!most_leaders_ && world_.path_faults == 0 && group.settled_leader() != nullptr)
    most_leaders_ = leaders;
  if (!most_leaders_ || leaders <= *most_leaders_) return;
  const std::string complaint = message_from("elections: ",
                                             leaders,
                                             " leaders in ",
                                             world_.now() / milliseconds(1),
                                             " ms, and the faults explain no more than ",
                                             *most_leaders_);
  // Without any fault, a cluster that changes its leader has not settled.
  require_convergence(faults_.kinds() > 0, complaint);
  world_.miss_budget(complaint);
}

void SimCluster::allow_leaders(SimFault fault) {
  if (!most_leaders_) return;
  const SimGroup& group = world_.group({});
  if (world_.path_faults > 0 || group.settled_leader() == nullptr) {
    // Two for its beginning and its end, and two for those of one that was harmless alone.
    *most_leaders_ += 4;
    return;
  }
  // Whoever does not hear the leader is refused by those who do, and the leader hears a quorum.
  const bool is_harmless = fault == SimFault::mute;
  most_leaders_ = group.checks.oracle().leaders() + (is_harmless ? 0 : 2);
}

// --- the end

void SimCluster::finish() {
  SimRecovery recovery(world_, operator_, faults_);
  if (goes_on()) recovery.serve_again();
  if (goes_on()) {
    if (options_.back_up_and_restore && world_.origin == nullptr)
      world_.await(seconds(16), "no backup is taken", [this] { return backup_.has_value(); });
    recovery.converge();
  }
  for (const auto& [id, group] : world_.groups) {
    if (!world_.group(id).clients->check_history()) report_.is_history_complete = false;
    check_replay(group);
  }
  if (world_.has_lost_last_copy || (options_.damage && faults_.has_left_model())) return;
  run_ending(recovery);
}

/// The seed chooses one of the endings that the layout allows.
void SimCluster::run_ending(SimRecovery& recovery) {
  if (has_placed_ending(options_) && options_.seed % 4 != 0) return returns_.run();
  if (has_placed_ending(options_) && goes_on()) lasting_.run();
  if (options_.seed % 4 == 0 && !options_.placed) recovery.force_new_group();
  const std::uint64_t damage = options_.damage ? options_.seed % 4 : 0;
  if (damage == 2) damage_all_copies(world_, world_.group({}));
  if (damage == 3) remove_last_copy(world_, world_.group({}));
  if (options_.seed % 4 == (options_.placed ? 0 : 1) && !options_.command && !options_.damage &&
      !options_.unequal && goes_on())
    reword_one_result(world_, world_.group({}));
  const bool makes_mistakes = options_.unequal && !options_.placed && !options_.command &&
                              !options_.damage && options_.seed % 4 != 0;
  if (!makes_mistakes || !goes_on()) return;
  faults_.heal();
  world_.run_for(seconds(10));
  if (options_.owned && options_.seed % 4 == 1) return move_with_mistakes(world_, world_.group({}));
  images_.run();
}

/// Compares the embedder's reads and states with a replay of the log.
void SimCluster::check_replay(const SimGroup& group) {
  // SimChecks has a model of the built-in lists, so they need no replay.
  if (world_.is_cut_short() || !options_.command || group.replay.is_empty()) return;
  // No member has this ID, so a factory that keeps files by ID starts with none.
  const NodeId id{1000 + world_.hosts.begin()->first.value};
  SimMemberFiles files(options_, {group.id, id}, [] { return std::uint64_t{0}; });
  const std::unique_ptr<StateMachine> machine = files.start();
  if (world_.origin != nullptr) restore_backup(world_, *machine);
  require(machine->applied_index().has_value(), "a state machine cannot start");
  group.replay.check(options_, group.checks, *machine, group.first.last.index);
}

void SimCluster::count() {
  report_.events = world_.clock.events();
  report_.trace_hash = report_.trace_hash * 31 + world_.trace.hash();
  report_.simulated += std::chrono::duration_cast<milliseconds>(world_.now());
  report_.fault_kinds = std::max<std::uint64_t>(report_.fault_kinds, faults_.kinds());
  report_.has_left_model =
      report_.has_left_model || faults_.has_left_model() || world_.has_lost_last_copy;

  std::ranges::copy(world_.missed_budgets, std::back_inserter(report_.missed_budgets));

  report_.marks.resize(kMarks.size());
  const auto add = [this](const SimMarks& marks) {
    std::ranges::transform(report_.marks, marks.counts(), report_.marks.begin(), std::plus());
  };
  add(world_.marks);
  for (const auto& [id, group] : world_.groups) {
    add(group.marks);
    const SimClients::Counts& counts = group.clients->counts();
    report_.appended += counts.appended;
    report_.read += counts.read;
    report_.refused += counts.refused;
    report_.unknown += counts.unknown;
    report_.replayed += counts.replayed;
    report_.expired += counts.expired;
    for (const SimReplica* each : group.serving()) {
      // A forced group goes on in a term above 2^32.
      if (&each->group() == &group)
        report_.terms = std::max(report_.terms, each->driver().term().value);
    }
  }
}

std::optional<SimBackup> SimCluster::backup() const {
  if (!backup_ || world_.is_cut_short()) return std::nullopt;
  SimBackup backup = *backup_;
  backup.next_operation = world_.next_operation;
  backup.events = world_.clock.events();
  return backup;
}

History SimCluster::take_history() {
  SimGroup& group = world_.group(report_.failure ? world_.last_group : GroupId{0});
  group.clients->record_pending();
  History history = group.history.take();
  // The format cannot say that lists start from a backup.
  history.model =
      options_.command || world_.origin != nullptr ? History::Model::none : History::Model::list;
  if (history.model == History::Model::none) {
    std::erase_if(history.operations, [](const auto& each) { return !each.input.number; });
    for (HistoryOperation& each : history.operations)
      each.output.reset();
  }
  history.seed = options_.seed;
  history.nodes = options_.nodes;
  history.reproduce = options_.reproduce;
  history.trace_hash = report_.trace_hash;
  history.failure = report_.failure;
  for (HistoryOperation& each : history.operations) {
    const bool is_append = history.model == History::Model::list && each.input.number.has_value();
    if (is_append && !each.returned)
      each.took_effect = group.checks.was_applied(*each.input.number);
  }
  return history;
}

}  // namespace raftkit::testing
