#include "raftkit/testing/simulation.hpp"

#include <algorithm>

#include "testing/check.hpp"
#include "testing/history/history_page.hpp"
#include "testing/simulation/sim_cluster.hpp"
#include "testing/simulation/sim_hung_leader.hpp"
#include "testing/simulation/sim_limits.hpp"

namespace raftkit::testing {

namespace {

/// The longest randomised election timeout, on the slowest clock.
constexpr SimTime kLongestElection = 2 * milliseconds(1000) * 100 / 90;

MembershipPtr founders(std::uint64_t first, std::size_t count) {
  auto membership = std::make_shared<Membership>();
  for (std::uint64_t id = first; id < first + count; ++id) {
    membership->voters.emplace_back(id);
    membership->members.push_back({NodeId{id}, {}, {SimTransport::url_of(NodeId{id})}, {}, {}});
  }
  return membership;
}

/// Commands of no client, so that what becomes of them does not matter.
SpareCommands spare_commands(const SimulationOptions& options, const SimCluster& cluster) {
  const std::uint64_t first = std::uint64_t{cluster.is_restored() ? 2U : 1U} << 40;
  return [&options, next = first](const SimNode& node, std::size_t padding) mutable {
    const std::uint64_t number = next++;
    if (!options.command) return as_proposed(node, ListCommand{kSpareList, number}.encode(padding));
    if (!options.sessions) return options.command(number);
    auto plain = encode_plain_command(options.command(number), node.cluster_time());
    require(plain.has_value(), "sessions: a request cannot be encoded");
    return *std::move(plain);
  };
}

/// A proposal that everybody applies.
void make_progress(SimCluster& cluster, const SpareCommands& command) {
  // A late answer may come when this function has returned.
  const auto committed = std::make_shared<std::optional<Index>>();
  SimTime next_attempt = cluster.now();
  within(cluster, 20 * kLongestElection, "nothing is committed on all members", [&] {
    SimNode* const leader = cluster.settled_leader();
    if (!*committed && leader != nullptr && cluster.now() >= next_attempt) {
      next_attempt = cluster.now() + milliseconds(500);
      leader->propose(command(*leader, 0),
                      [committed](error_code code, const driver::Proposed& proposed) {
                        if (!code) *committed = proposed.index;
                      });
    }
    const auto members = cluster.members();
    return *committed && std::all_of(members.begin(), members.end(), [&](const SimNode* node) {
      return node->is_up() && node->driver().applied_index() >= **committed;
    });
  });
}

/// With odd seeds some voters stay away for good, and the leader cannot be spared.
bool hangs_leader_once_more(const SimulationOptions& options) {
  const auto hangs = [](const SimFaultStep& step) { return step.fault == SimFault::hung_leader; };
  return options.seed % 2 == 0 &&
         (!options.faults || std::any_of(options.faults->begin(), options.faults->end(), hangs));
}

void recover(SimCluster& cluster, const SimulationOptions& options) {
  cluster.heal();
  within(cluster,
         20 * kLongestElection,
         "a member whose disk is lost or damaged is not replaced",
         [&] { return !cluster.awaits_replacements(); });
  if (options.seed % 2 == 1) {
    within(cluster, 20 * kLongestElection, "some member does not know the others", [&] {
      return cluster.knows_its_members();
    });
    cluster.forsake_some();
  }
  within(cluster, 10 * kLongestElection, "no leader is followed by all members", [&] {
    return cluster.settled_leader() != nullptr;
  });
  const SpareCommands command = spare_commands(options, cluster);
  make_progress(cluster, command);
  if (hangs_leader_once_more(options)) {
    check_hung_leader(cluster, command, options.seed / 2);
    make_progress(cluster, command);
  }
  // Under some faults hardly anything gets done; every run is to show something.
  cluster.clients().forget_interval();
  const auto wanted =
      options.clients * 50 * static_cast<std::uint64_t>(options.duration.count()) / 60'000;
  within(cluster, seconds(120), "too few requests are answered", [&] {
    return cluster.clients().counts().appended + cluster.clients().counts().read >= wanted;
  });
  within(cluster, seconds(16), "no backup is taken", [&] { return !cluster.awaits_backup(); });
  cluster.clients().stop();
  within(cluster, seconds(16), "a request is not answered", [&] {
    return cluster.clients().pending() == 0;
  });
  within(cluster, 10 * kLongestElection, "the members do not converge to the same state", [&] {
    const auto members = cluster.members();
    return std::all_of(members.begin(), members.end(), [&](const SimNode* node) {
      return node->is_up() && members.front()->is_up() &&
             node->driver().applied_index() == members.front()->driver().applied_index();
    });
  });
  for (const SimNode* node : cluster.members())
    node->check_state(node->driver().applied_index());
  cluster.compare_final_states();
  cluster.check_idle();
  check_limits(cluster, command);
}

/// Some plans find little to do; every run is to show three kinds of fault. These always do.
void add_faults(SimCluster& cluster) {
  for (const SimFault fault : {SimFault::clock, SimFault::slow_disk, SimFault::deafen}) {
    if (cluster.is_cut_short() || cluster.fault_kinds() >= 3) return;
    cluster.apply({{}, fault, 0, 0, milliseconds(500)});
    cluster.run_until(cluster.now() + seconds(1));
  }
}

void write_down(const SimulationOptions& options,
                SimCluster& cluster,
                const SimulationReport& report) {
  if (options.history == nullptr && options.page == nullptr) return;
  const History history = cluster.take_history(report);
  if (options.history != nullptr) write_history(*options.history, history);
  if (options.page != nullptr) write_page(*options.page, history, check_history(history));
}

/// What is wrong with the options, if anything.
std::optional<std::string> find_mistake(const SimulationOptions& options) {
  if (options.nodes < 1 || options.nodes > 9)
    return "nodes must be from 1 to 9, not " + std::to_string(options.nodes);
  if (options.state_machine && options.member_state_machine)
    return "set only one of state_machine and member_state_machine";
  if (options.member_state_machine && !options.command)
    return "member_state_machine and command must be set together";
  if (!options.member_state_machine && !options.state_machine != !options.command)
    return "state_machine and command must be set together";
  const std::uint64_t rate = options.operations_per_second.value_or(1);
  if (rate < 1 || rate > 1'000'000)
    return "operations_per_second must be from 1 to 1,000,000, not " + std::to_string(rate);
  if (!options.command && (options.sessions || options.check_answer || options.read))
    return "sessions, check_answer and read need a state machine and command";
  if (options.real_files && !options.member_state_machine)
    return "real_files needs member_state_machine";
  if (options.check_read && !options.read) return "check_read needs read";
  if (options.on_restore && !options.back_up_and_restore)
    return "on_restore needs back_up_and_restore";
  return std::nullopt;
}

/// Runs one cluster from its start to its last check, and adds the outcome to `report`.
void run_cluster(SimCluster& cluster, const SimulationOptions& options, SimulationReport& report) {
  try {
    if (cluster.is_restored() && options.on_restore) options.on_restore(*report.restored_from);
    const auto plan =
        options.faults ? *options.faults : make_fault_plan(options.seed, options.duration);
    cluster.prepare_for(plan);
    cluster.begin();
    for (const SimFaultStep& step : plan) {
      cluster.run_until(step.at);
      if (!cluster.is_cut_short()) cluster.apply(step);
    }
    cluster.run_until(options.duration);
    if (!options.faults) add_faults(cluster);
    if (!cluster.is_cut_short() && !cluster.has_left_model()) recover(cluster, options);
    if (!cluster.clients().check_history()) report.is_history_complete = false;
    cluster.check_replay();
  } catch (const CheckFailed& failure) {
    report.failure = failure.what();
  } catch (const std::exception& thrown) {
    report.failure = std::string("state machine: exception: ") + thrown.what();
  }
  cluster.fill(report);
}

/// Runs a second cluster from `backup`. Writes its history if it fails.
void run_restored(const SimBackup& backup,
                  const SimulationOptions& options,
                  SimulationReport& report) {
  // The IDs are new, so that a factory that keeps files by ID starts with none.
  constexpr std::uint64_t first_id = 101;
  SimCluster cluster(options, founders(first_id, options.nodes), &backup);
  report.restored_from = backup.meta.last.index;
  run_cluster(cluster, options, report);
  if (!report.failure) return;
  *report.failure +=
      "\n  in the cluster that was restored from the backup at " + to_string(backup.meta.last);
  write_down(options, cluster, report);
}

}  // namespace

SimulationReport simulate(const SimulationOptions& options) {
  SimulationReport report;
  if (const auto mistake = find_mistake(options)) {
    report.failure = "options: " + *mistake;
    return report;
  }
  SimCluster cluster(options, founders(1, options.nodes), nullptr);
  run_cluster(cluster, options, report);
  const std::optional<SimBackup> backup = cluster.backup();
  if (backup && !report.failure && !cluster.is_cut_short()) {
    run_restored(*backup, options, report);
    if (report.failure) return report;
  }
  write_down(options, cluster, report);
  return report;
}

}  // namespace raftkit::testing
