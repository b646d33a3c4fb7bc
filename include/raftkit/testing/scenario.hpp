// One simulated run, written down so that it stays: and how to make a long one short.
//
// Tier: extend.
#pragma once

#include <chrono>
#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>

#include "raftkit/result.hpp"
#include "raftkit/testing/simulation.hpp"

namespace raftkit::testing {

/// What a run begins with and what goes wrong in it, as a file of lines:
///
///     # the leader is killed while a follower is away
///     seed 7
///     nodes 3
///     duration 9000 ms
///     rate 50 per second
///     expect 2 faults
///     expect term 3
///     at 2000 ms: pause(1, 0) for 3000 ms
///     at 2500 ms: kill_leader(0, 0) for 1000 ms
struct SimScenario {
  std::uint64_t seed = 0;
  std::size_t nodes = 3;
  std::chrono::milliseconds duration{60'000};
  SimFaultPlan faults;
  // What the run must show so that the scenario still means something; none: anything.
  std::optional<std::uint64_t> expected_faults = std::nullopt;  ///< that find something to do
  std::optional<std::uint64_t> least_term = std::nullopt;
  /// As in SimulationOptions.
  std::optional<std::uint64_t> operations_per_second = std::nullopt;
  /// The value of SimulationOptions::back_up_and_restore, which the line `restore` sets. apply_to()
  /// turns the option on, but never off.
  bool back_up_and_restore = false;
  /// The value of SimulationOptions::groups, which a line such as `groups 4` sets.
  std::size_t groups = 0;
  /// The value of SimulationOptions::witness, which the line `witness` sets.
  bool witness = false;
  /// The value of SimulationOptions::damage, which the line `damage` sets.
  bool damage = false;
  /// The value of SimulationOptions::owned, which the line `owned` sets.
  bool owned = false;
  /// The value of SimulationOptions::unequal, which the line `unequal` sets.
  bool unequal = false;
  /// The value of SimulationOptions::placed, which the line `placed` sets. It implies `owned`, and
  /// needs `groups`.
  bool placed = false;

  /// Puts it into `options`, whose other fields stay.
  void apply_to(SimulationOptions& options) const;
  /// What is not as expected in a run that passed; none: all is.
  [[nodiscard]] std::optional<std::string> unmet(const SimulationReport& report) const;
};

/// Comments begin with '#'. Seed, nodes and duration must be given, steps ascend by time.
/// Errors: malformed, with `name`, the line, what stands there and what should.
[[nodiscard]] Result<SimScenario> read_scenario(std::istream& in, const std::string& name);

/// Makes a run that fails shorter: leaves out steps, then nodes, then makes the rest begin earlier,
/// last less long and choose smaller numbers, as long as the run still violates the same property.
/// Every step of the result is needed. Its seed may be another one: since each step shifts the
/// choices that come after it, a few seeds are tried for each shorter plan.
///
/// None: the run does not fail, or its options are refused. Writes to `progress`, if it is not
/// null, a line whenever it has found something shorter. Takes some hundred to some thousand runs,
/// as `simulate` does, which see neither trace nor history nor `until_event` of `options`.
[[nodiscard]] std::optional<SimScenario> shrink(const SimulationOptions& options,
                                                std::ostream* progress = nullptr);

}  // namespace raftkit::testing

/// `<<` prints a scenario as read_scenario() reads it.
template <>
struct raftkit::detail::Printer<raftkit::testing::SimScenario> {
  static std::string text_of(const testing::SimScenario& scenario);
};
