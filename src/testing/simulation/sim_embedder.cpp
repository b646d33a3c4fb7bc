// The parts of SimCluster that call an embedder's hooks and compare the members' states.
#include "testing/simulation/sim_cluster.hpp"

namespace raftkit::testing {

void SimCluster::add_hooks(SimClients::Options& workload) {
  if (options_.sessions) {
    workload.session_clients = options_.clients;
    // With fewer, the clients would do little else than evict each other's sessions.
    workload.session.max_sessions =
        std::max(workload.session.max_sessions, static_cast<std::uint32_t>(options_.clients));
  }
  if (options_.check_answer) {
    workload.on_answer = [this](const SimAnswer& answer) {
      if (const SimComplaint complaint = options_.check_answer(answer))
        fail("answers: command " + std::to_string(answer.number) + ": " + *complaint);
    };
  }
  if (!options_.read) return;
  workload.read = [this](SimNode& node, SimRead read) {
    read.result = options_.read(node.state_machine(), read.number);
    replay_.add(read.index, {node.id(), read.number, std::string(read.result.view())});
    if (!options_.check_read) return;
    if (const SimComplaint complaint = options_.check_read(read)) {
      fail("reads: read " + std::to_string(read.number) + " on node " + to_string(node.id()) +
           " at index " + to_string(read.index) + ": " + *complaint);
    }
  };
}

void SimCluster::compare_final_states() {
  if (is_cut_short_ || !compares_states(options_)) return;
  const std::vector<SimNode*> nodes = members();
  SimNode& first = *nodes.front();
  const SnapshotMeta meta = checks_.oracle().meta_at(first.driver().applied_index());
  const std::string expected = digest_of(options_, first.state_machine(), meta);
  for (SimNode* other : std::span(nodes).subspan(1)) {
    const std::string found = digest_of(options_, other->state_machine(), meta);
    if (found == expected) continue;
    fail("states: nodes " + to_string(first.id()) + " and " + to_string(other->id()) +
         " end with different states at index " + to_string(meta.last.index) + ": " +
         describe_difference(expected, found));
  }
  replay_.add(meta.last.index, {first.id(), std::nullopt, expected});
}

void SimCluster::check_replay() {
  // SimChecks has a model of the built-in lists, so they need no replay.
  if (is_cut_short_ || !options_.command || replay_.is_empty()) return;
  // No member has this ID, so a factory that keeps files by ID starts with none.
  const NodeId id{1000 + bootstrap_->voters.front().value};
  SimMemberFiles files(options_, id, [] { return std::uint64_t{0}; });
  const std::unique_ptr<StateMachine> machine = files.start();
  if (is_restored()) restore_backup(*machine);
  require(machine->applied_index().has_value(), "a state machine cannot start");
  replay_.check(options_, checks_, *machine, first_entry().index);
}

}  // namespace raftkit::testing
