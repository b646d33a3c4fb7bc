// The modes of raftkit-sim that run hosts: with many groups, or in two sites with a witness.
#pragma once

#include <cstdint>

namespace raftkit::testing {

struct HostRuns {
  std::uint64_t first_seed = 1;
  std::uint64_t seeds = 1;
  unsigned jobs = 1;
  bool prints_trace = false;  ///< only with one job
  bool prints_counts = false;
  bool has_witnesses = false;
};

/// Runs the seeds, prints each failure and a summary, and returns the program's exit status.
[[nodiscard]] int run_hosts(const HostRuns& runs);

}  // namespace raftkit::testing
