#include "raftkit/testing/simulation.hpp"

#include <cstdint>
#include <optional>
#include <string>

#include "testing/history/history_check.hpp"
#include "testing/history/history_page.hpp"
#include "testing/simulation/sim_cluster.hpp"

namespace raftkit::testing {

namespace {

void write_down(const SimulationOptions& options, SimCluster& cluster) {
  if (options.history == nullptr && options.page == nullptr) return;
  const History history = cluster.take_history();
  if (options.history != nullptr) write_history(*options.history, history);
  if (options.page != nullptr) write_page(*options.page, history, check_history(history));
}

std::optional<std::string> find_missing_option(const SimulationOptions& options) {
  if (!options.command && (options.sessions || options.check_answer || options.read))
    return "sessions, check_answer and read need a state machine and command";
  if (options.real_files && !options.member_state_machine)
    return "real_files needs member_state_machine";
  if (options.previous_release && !options.member_state_machine)
    return "previous_release needs member_state_machine";
  if (options.damage && (options.command || options.back_up_and_restore))
    return "damage cannot be combined with command or back_up_and_restore";
  if (options.owned && options.groups == 0) return "owned needs groups";
  if (options.placed && !options.owned) return "placed needs owned";
  if (options.placed && options.witness) return "placed cannot be combined with witness";
  if (options.check_read && !options.read) return "check_read needs read";
  if (!options.watches.empty() && !options.command)
    return "watches need a state machine and command";
  if (options.check_watch && options.watches.empty()) return "check_watch needs watches";
  if (options.on_restore && !options.back_up_and_restore)
    return "on_restore needs back_up_and_restore";
  return std::nullopt;
}

/// What is wrong with the options, if anything.
std::optional<std::string> find_mistake(const SimulationOptions& options) {
  if (options.nodes < 1 || options.nodes > 9)
    return "nodes must be from 1 to 9, not " + std::to_string(options.nodes);
  if (options.groups > kMostSimGroups)
    return "groups must be at most 16, not " + std::to_string(options.groups);
  if (options.witness && (options.nodes < 3 || options.nodes % 2 == 0))
    return "with a witness, nodes must be 3, 5, 7 or 9, not " + std::to_string(options.nodes);
  if (options.groups > 1 && options.state_machine)
    return "several groups need member_state_machine, which is told the group";
  if (options.state_machine && options.member_state_machine)
    return "set only one of state_machine and member_state_machine";
  if (options.member_state_machine && !options.command)
    return "member_state_machine and command must be set together";
  if (!options.member_state_machine && !options.state_machine != !options.command)
    return "state_machine and command must be set together";
  const std::uint64_t rate = options.operations_per_second.value_or(1);
  if (rate < 1 || rate > 1'000'000)
    return "operations_per_second must be from 1 to 1,000,000, not " + std::to_string(rate);
  return find_missing_option(options);
}

SimulationReport run(const SimulationOptions& options) {
  SimulationReport report;
  if (const auto mistake = find_mistake(options)) {
    report.failure = "options: " + *mistake;
    return report;
  }
  SimCluster cluster(options, nullptr, report);
  cluster.run();

  if (const std::optional<SimBackup> backup = cluster.backup(); backup && !report.failure) {
    SimCluster restored(options, &*backup, report);
    report.restored_from = backup->meta.last.index;
    restored.run();
    if (report.failure) {
      *report.failure +=
          "\n  in the cluster that was restored from the backup at " + to_string(backup->meta.last);
      write_down(options, restored);
      return report;
    }
  }
  write_down(options, cluster);
  return report;
}

}  // namespace

SimulationReport simulate(const SimulationOptions& options) {
  if (!options.client_command) return run(options);
  if (options.command) return {"options: set only one of command and client_command"};
  // The rest of the simulator knows an embedder's workload by `command`.
  SimulationOptions both = options;
  both.command = [&options](std::uint64_t number) { return options.client_command({number}); };
  both.client_command = std::cref(options.client_command);
  return run(both);
}

}  // namespace raftkit::testing
