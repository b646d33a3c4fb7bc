// What plans and the injection of faults need to know about each SimFault and each layout.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "raftkit/testing/scenario.hpp"

namespace raftkit::testing {

/// An option that a line of a plan, or a flag of raftkit-sim, turns on.
struct SimLayout {
  std::string_view word;
  bool SimScenario::* field;
  bool SimulationOptions::* option;
};
inline constexpr std::array<SimLayout, 6> kSimLayouts = {{
    {"witness", &SimScenario::witness, &SimulationOptions::witness},
    {"damage", &SimScenario::damage, &SimulationOptions::damage},
    {"owned", &SimScenario::owned, &SimulationOptions::owned},
    {"unequal", &SimScenario::unequal, &SimulationOptions::unequal},
    {"placed", &SimScenario::placed, &SimulationOptions::placed},
    {"restore", &SimScenario::back_up_and_restore, &SimulationOptions::back_up_and_restore},
}};

struct FaultKind {
  /// What it strikes. `replica` needs hosts, `site` needs a witness, and `identity` needs none:
  /// with a witness, one disk may hold the only copy.
  enum class Part : std::uint8_t {
    none,
    path,
    connection,
    process,
    disk,
    identity,
    members,
    replica,
    site,
    release,
    state,
    placement,
    machine,
    cluster
  };

  std::string_view name;
  Part part;
  bool lasts;
  bool is_certain;              ///< it needs nothing but a cluster that runs
  bool needs_operator = false;  ///< who changes members by hand, which a placed cluster lacks

  [[nodiscard]] static const FaultKind& of(SimFault fault);

  [[nodiscard]] bool fits(const SimulationOptions& options) const {
    if (needs_operator && options.placed) return false;
    if (part == Part::cluster) return options.placed;
    if (part == Part::release) return static_cast<bool>(options.previous_release);
    if (part == Part::state) return options.damage;
    if (part == Part::machine)
      return options.placed || (options.unequal && !options.command && !options.client_command);
    if (part == Part::placement) return options.owned;
    if (part == Part::identity && options.damage) return false;
    if (part == Part::replica) return options.groups > 0;
    return part != Part::none && part != (options.witness ? Part::identity : Part::site);
  }
};

}  // namespace raftkit::testing
