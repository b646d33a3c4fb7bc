// Comparisons of state machines: digests, and a replay of the log on a new state machine.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "raftkit/testing/simulation.hpp"

#include "testing/simulation/sim_checks.hpp"

namespace raftkit::testing {

[[nodiscard]] inline bool compares_states(const SimulationOptions& options) {
  return options.compare_states || options.digest || options.back_up_and_restore;
}

// These three throw CheckFailed if the state machine returns an error.

[[nodiscard]] std::unique_ptr<SnapshotSource> capture_state(StateMachine& machine,
                                                            const SnapshotMeta& meta);
[[nodiscard]] std::string read_content(SnapshotSource& source);
/// The embedder's digest, or else the bytes of capture().
[[nodiscard]] std::string digest_of(const SimulationOptions& options,
                                    StateMachine& machine,
                                    const SnapshotMeta& meta);

/// Says where two unequal strings begin to differ, and quotes both from there.
[[nodiscard]] std::string describe_difference(const std::string& left, const std::string& right);

/// Collects what the members' state machines have shown, and compares it with a state machine that
/// applies the whole log and never crashes. Owner: the simulation.
class SimReplay {
 public:
  struct Observation {
    NodeId node;
    std::optional<std::uint64_t> read;  ///< The number of the read; nullopt for a digest.
    std::string value;
  };

  void add(Index index, Observation observation) {
    observations_.emplace(index, std::move(observation));
  }
  [[nodiscard]] bool is_empty() const { return observations_.empty(); }

  /// `machine` must hold the state at `start`, where the cluster began. Throws CheckFailed.
  void check(const SimulationOptions& options,
             const SimChecks& checks,
             StateMachine& machine,
             Index start) const;

 private:
  std::multimap<Index, Observation> observations_;
};

}  // namespace raftkit::testing
