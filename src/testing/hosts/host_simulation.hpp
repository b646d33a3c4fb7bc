// A deterministic simulation of several hosts with many groups, under faults.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftkit::testing {

/// The number of times that each fault and each rare situation occurred, by name.
using HostCounts = std::map<std::string_view, std::uint64_t>;

/// For how many milliseconds each loss of a site stopped a group's writes, by the kind of loss.
using WriteGaps = std::map<std::string, std::vector<std::uint64_t>>;

struct HostSimulationReport {
  std::optional<std::string> failure;  ///< begins with the name of the violated property
  std::uint64_t events = 0;
  std::uint64_t simulated_milliseconds = 0;
  std::uint64_t trace_hash = 0;
  HostCounts counts;
  WriteGaps gaps;
};

/// Runs the simulation that follows from `seed`, and writes a line per event to `trace` unless that
/// is null. docs/testing.md lists the faults and the checks.
[[nodiscard]] HostSimulationReport simulate_hosts(std::uint64_t seed, std::ostream* trace);
/// The same for groups that have data members in two sites and a witness in a third.
[[nodiscard]] HostSimulationReport simulate_sites(std::uint64_t seed, std::ostream* trace);

}  // namespace raftkit::testing
