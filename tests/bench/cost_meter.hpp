// What a load costs, beyond the CPU time of the servers.
#pragma once

#include <map>
#include <vector>

namespace raftkit::bench {

struct Costs {
  // Of the whole machine, so with the clients and the kernel's threads.
  double machine_cpu_us = 0;
  double context_switches = 0;
  double packets = 0;
  // Of the servers.
  double busiest_thread_us = 0;  ///< the ceiling on a machine with many cores
  double system_calls = 0;       ///< 0 unless they are counted
  double allocations = 0;        ///< calls of malloc, likewise

  [[nodiscard]] Costs per(double operations) const;
};

/// Measures from its construction on. Owner: one thread.
class CostMeter {
 public:
  /// Counting system calls and allocations slows them down, and needs root and a mounted tracefs.
  /// Throws std::runtime_error without those.
  CostMeter(std::vector<int> pids, bool counts_calls);
  CostMeter(const CostMeter&) = delete;
  CostMeter(CostMeter&&) = delete;
  CostMeter& operator=(const CostMeter&) = delete;
  CostMeter& operator=(CostMeter&&) = delete;
  ~CostMeter();

  [[nodiscard]] Costs total() const;

 private:
  std::vector<int> pids_;
  std::map<int, double> threads_before_;
  std::vector<int> call_counters_;    // file descriptors
  std::vector<int> malloc_counters_;  // as above
  Costs before_;
};

}  // namespace raftkit::bench
