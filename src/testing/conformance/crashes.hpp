// Crash and fault injection loops, shared by the suites for logs and for snapshot stores.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "testing/conformance/store_bench.hpp"

namespace raftkit::testing {

[[nodiscard]] inline std::string at_change(std::uint64_t nth) {
  return "at disk change " + std::to_string(nth);
}

/// Runs a store's script repeatedly and interrupts it at each disk operation in turn. `Run` records
/// how far the store got in the script. Owner: one test case.
template <class Bench, class Run>
struct Crashes {
  /// Checks the store's state after `run`. A failure message begins with `when`.
  using Expect = std::function<void(const Run& run, const std::string& when)>;

  Bench& bench;
  std::function<Run()> run_script;
  std::function<void(const Run&)> expect_whole;  ///< after a run in which nothing failed

  /// Simulates a power loss at each disk change, with several choices of which unsynced writes
  /// survive. Returns the number of disk changes.
  [[nodiscard]] std::size_t lose_power_at_each_change(const Expect& afterwards) const {
    const std::array fixed = {
        Survivors::none, Survivors::oldest, Survivors::newest, Survivors::all};
    const std::size_t ways = fixed.size() + bench.options().survivors;
    for (std::uint64_t nth = 1;; ++nth) {
      for (std::size_t way = 0; way < ways; ++way) {
        const auto run = run_up_to_change(nth);
        if (!run && way == 0) return nth - 1;
        if (!run) continue;  // with work in the background not every run makes as many changes
        bench.lose_power(nth * ways + way, way < fixed.size() ? fixed.at(way) : Survivors::any);
        afterwards(*run, at_change(nth) + " the power is lost");
      }
    }
  }

  /// Simulates a process kill at each disk change. Returns the number of kills.
  [[nodiscard]] std::size_t kill_at_each_change(const Expect& afterwards) const {
    for (std::uint64_t nth = 1;; ++nth) {
      const auto run = run_up_to_change(nth);
      if (!run) return nth - 1;
      bench.close();
      bench.faulty().heal();
      afterwards(*run, at_change(nth) + " the process is killed");
    }
  }

  /// Makes each disk operation fail in turn, once or permanently, beginning with those that open
  /// the store. Simulates a power loss after each failure. Returns the number of failures.
  [[nodiscard]] std::size_t fail_each_operation(Errc code,
                                                const Expect& at_once,
                                                const Expect& afterwards) const {
    std::size_t failures = 0;
    for (const auto operation : {DiskOperation::open,
                                 DiskOperation::write,
                                 DiskOperation::reserve,
                                 DiskOperation::sync,
                                 DiskOperation::sync_directory,
                                 DiskOperation::rename,
                                 DiskOperation::remove,
                                 DiskOperation::change}) {
      for (const bool lasts : {false, true}) {
        for (std::uint64_t nth = 1;; ++nth, ++failures) {
          bench.start_with({.operation = operation, .nth = nth, .code = code, .lasts = lasts});
          const bool is_open = bench.try_open().has_value();
          const auto run = is_open ? run_into_fault(nth) : Run();
          if (!run) break;
          bench.faulty().heal();
          if (is_open) at_once(*run, at_time(operation, nth));
          bench.lose_power(nth, Survivors::any);
          afterwards(*run, at_time(operation, nth));
        }
      }
    }
    return failures;
  }

 private:
  [[nodiscard]] std::optional<Run> run_up_to_change(std::uint64_t nth) const {
    bench.start_anew();
    bench.faulty().set({.nth = nth, .lasts = true});
    return run_into_fault(nth);
  }

  /// Returns nothing if the script ended before it reached the fault.
  [[nodiscard]] std::optional<Run> run_into_fault(std::uint64_t nth) const {
    Run run = run_script();
    if (bench.faulty().matched() >= nth) return run;
    expect_whole(run);
    bench.faulty().heal();
    return std::nullopt;
  }
};

}  // namespace raftkit::testing
