#include "host_runs.hpp"

#include <algorithm>
#include <atomic>
#include <ctime>
#include <iomanip>
#include <iostream>
#include <mutex>
#include <thread>
#include <vector>

#include "testing/hosts/host_simulation.hpp"

namespace raftkit::testing {

namespace {

/// The sums over all runs. Thread-safe.
class HostSummary {
 public:
  explicit HostSummary(const HostRuns& runs) : options_(runs) {}

  void add(std::uint64_t seed, const HostSimulationReport& report) {
    const std::lock_guard lock(mutex_);
    events_ += report.events;
    milliseconds_ += report.simulated_milliseconds;
    traces_ += (report.trace_hash ^ seed) * 0x9e3779b97f4a7c15;  // the same in any order
    for (const auto& [name, count] : report.counts) {
      counts_[name] += count;
      ++runs_[name];
    }
    for (const auto& [kind, gaps] : report.gaps) {
      for (const std::uint64_t gap : gaps)
        gaps_[kind].emplace_back(gap, seed);
    }
    ++(report.failure ? failed_ : passed_);
    if (!report.failure) return;
    std::cout << "FAILED: " << *report.failure << "\n  raftkit-sim --seed " << seed
              << (options_.has_witnesses ? " --witness\n" : " --groups\n") << std::flush;
  }

  [[nodiscard]] int print() {
    const std::lock_guard lock(mutex_);
    std::cout << std::setfill(' ');
    for (const auto& [name, count] : options_.prints_counts ? counts_ : HostCounts()) {
      std::cout << std::setw(12) << count << " times in " << std::setw(7) << runs_[name]
                << " runs  " << name << '\n';
    }
    print_gaps();
    std::cout << events_ << " events in " << milliseconds_ / 1000 << " simulated seconds, "
              << std::clock() / (CLOCKS_PER_SEC / 1000) << " ms of CPU\ntraces " << std::hex
              << traces_ << std::dec << '\n'
              << passed_ << " seeds passed, " << failed_ << " failed\n";
    return failed_ == 0 ? 0 : 1;
  }

 private:
  void print_gaps() {
    for (auto& [kind, gaps] : gaps_) {
      std::ranges::sort(gaps);
      std::cout << std::left << std::setw(30) << kind << std::right << std::setw(7) << gaps.size()
                << " times, writes stop for " << std::setw(4) << gaps[gaps.size() / 2].first
                << " ms (median), at most " << std::setw(4) << gaps.back().first << " ms (seed "
                << gaps.back().second << ")\n";
    }
  }

  HostRuns options_;
  std::mutex mutex_;  // guards everything below
  std::uint64_t passed_ = 0;
  std::uint64_t failed_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t milliseconds_ = 0;
  std::uint64_t traces_ = 0;
  HostCounts counts_;
  HostCounts runs_;
  std::map<std::string, std::vector<std::pair<std::uint64_t, std::uint64_t>>> gaps_;  // with seeds
};

}  // namespace

int run_hosts(const HostRuns& runs) {
  std::cout << (runs.has_witnesses ? "two sites and a witness" : "hosts with groups") << ", seeds "
            << runs.first_seed << " to " << runs.first_seed + runs.seeds - 1 << '\n';
  const auto simulate = runs.has_witnesses ? simulate_sites : simulate_hosts;
  HostSummary summary(runs);
  std::atomic<std::uint64_t> begun = 0;
  const auto work = [&] {
    for (std::uint64_t run = begun++; run < runs.seeds; run = begun++) {
      const std::uint64_t seed = runs.first_seed + run;
      summary.add(seed, simulate(seed, runs.prints_trace ? &std::cout : nullptr));
    }
  };
  std::vector<std::thread> others;
  for (unsigned job = 1; job < runs.jobs; ++job)
    others.emplace_back(work);
  work();
  for (std::thread& other : others)
    other.join();
  return summary.print();
}

}  // namespace raftkit::testing
