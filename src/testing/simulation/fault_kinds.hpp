// What plans and the injection of faults need to know about each SimFault.
#pragma once

#include <cstdint>
#include <string_view>

#include "raftkit/testing/simulation.hpp"

namespace raftkit::testing {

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
    machine
  };

  std::string_view name;
  Part part;
  bool lasts;
  bool is_certain;  ///< it needs nothing but a cluster that runs

  [[nodiscard]] static const FaultKind& of(SimFault fault);

  [[nodiscard]] bool fits(const SimulationOptions& options) const {
    if (part == Part::release) return static_cast<bool>(options.previous_release);
    if (part == Part::state) return options.damage;
    if (part == Part::machine) return options.unequal && !options.command;
    if (part == Part::placement) return options.owned;
    if (part == Part::identity && options.damage) return false;
    if (part == Part::replica) return options.groups > 0;
    return part != Part::none && part != (options.witness ? Part::identity : Part::site);
  }
};

}  // namespace raftkit::testing
