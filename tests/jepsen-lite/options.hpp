// The command-line options of jepsen-lite.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/fault.hpp"

namespace raftkit::jepsen {

struct Options {
  ClusterOptions cluster{.server = {}, .directory = "jepsen-lite.data", .first_port = 24790};
  std::vector<FaultKind> faults;  ///< empty: kills and pauses on this machine's own network
  std::vector<std::string> workloads;
  std::chrono::seconds duration{20};
  int power_cuts = 0;
  std::size_t clients = 8;
  std::uint64_t seed = 0;
  /// The workloads that have to see a violation; empty: none may.
  std::vector<std::string> convinced;
  std::optional<std::chrono::milliseconds> longest_gap;  ///< see Scene
  std::set<std::string> setups;
  std::string older;  ///< the program before the set-up `upgraded`

  /// The workload `rights` enables authentication, so it runs without the anonymous workloads.
  [[nodiscard]] bool has_auth() const { return workloads == std::vector<std::string>{"rights"}; }
};

/// Throws std::invalid_argument with what is wrong, or with nothing if only help is wanted.
Options parse_options(int argc, char** argv);
std::string usage();

}  // namespace raftkit::jepsen
