// The options and timings that a seed chooses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/host.hpp"
#include "raftkit/placement.hpp"
#include "raftkit/sessions.hpp"
#include "raftkit/testing/simulation.hpp"

#include "base/random.hpp"
#include "hub/options.hpp"
#include "testing/simulation/sim_clock.hpp"
#include "testing/simulation/sim_files.hpp"
#include "transport/peer/peer_link.hpp"

namespace raftkit::testing {

/// The options that one machine has drawn for one run of its process.
struct MachineOptions {
  NodeOptions node;
  std::size_t max_message_bytes = std::size_t{8} << 20;
};

struct SimSettings {
  NodeOptions node;
  HostOptions host;
  hub::HubOptions hub;  ///< only the fields that HostOptions lacks
  transport::PeerLinkOptions link;
  SessionOptions session;
  SimLogKind log = SimLogKind::memory;
  bool has_priorities = false;
  bool has_timer = false;  ///< in the built-in state machines that have sessions
  bool has_unequal_limits = false;
  std::uint32_t founding_level = 0;  ///< of the groups on hosts
  bool is_on_disk = false;           ///< the built-in state machine of group 0 keeps its own store
  bool has_sessions = false;         ///< the built-in state machines in memory have
  bool is_beyond_model = false;  ///< disks may be damaged anywhere, and on any number of members
  std::size_t socket_bytes = std::size_t{1} << 20;

  // With SimulationOptions::placed.
  PlacementOptions placement;  ///< The operator adds the groups that these leave out.
  std::size_t founders = 0;    ///< The other hosts join.
  std::uint32_t zones = 1;
  bool are_zones_machines = false;  ///< The hosts give their zone as PlacementOptions::machine.
  std::size_t state_padding_bytes = 0;
  std::optional<std::uint64_t> disk_bytes;  ///< beside the log's reserve; none: plenty
  /// With `disk_bytes`, each replica of a group takes this much more when it has grown.
  std::vector<std::uint64_t> group_bytes;

  // The longest times.
  SimTime loop_delay{0};
  SimTime apply_delay = microseconds(200);
  SimTime restore_delay{0};
  SimTime transfer_delay = milliseconds(1);
  SimTime distance{0};  ///< between two machines
  SimTime span{0};      ///< a fixed time between the machines that are furthest apart
  SimTime client_pause{0};

  std::uint32_t leader_percent = 0;   ///< of the requests go to a leader, if there is any
  std::size_t max_padding_bytes = 0;  ///< of a command

  [[nodiscard]] bool has_ample_memory() const {
    return host.max_held_bytes == HostOptions{}.max_held_bytes;
  }
  /// Returns whether a member that comes back cannot depose the leader.
  [[nodiscard]] bool are_leaders_stable() const { return node.pre_vote && node.check_quorum; }
  /// Names the settings that most often explain a failure.
  [[nodiscard]] std::string describe() const;
};

/// Limits are often small, so that queues, moves, snapshots and refusals happen in a short run.
[[nodiscard]] SimSettings choose_settings(const SimulationOptions& options);

/// For SimulationOptions::unequal. No timeout is longer than that of `settings`, and no protocol
/// option is off that is on there.
[[nodiscard]] MachineOptions choose_machine_options(const SimSettings& settings,
                                                    base::Random& random);

}  // namespace raftkit::testing
