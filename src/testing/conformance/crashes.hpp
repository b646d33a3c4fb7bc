// Interrupts a store at each thing that it does to its disk: the loops that the suites for logs and
// for snapshot stores share.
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

/// `Run` says how far a store came with its script. Owner: one case.
template <class Bench, class Run>
struct Crashes {
  /// Fails the case, with `when` in front, unless the store is as it must be after `run`.
  using Expect = std::function<void(const Run& run, const std::string& when)>;

  Bench& bench;
  std::function<Run()> run_script;
  std::function<void(const Run&)> expect_whole;  ///< after a run in which nothing failed

  /// With several choices of what survives. Returns at how many changes.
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

  /// Returns how often.
  [[nodiscard]] std::size_t kill_at_each_change(const Expect& afterwards) const {
    for (std::uint64_t nth = 1;; ++nth) {
      const auto run = run_up_to_change(nth);
      if (!run) return nth - 1;
      bench.close();
      bench.faulty().heal();
      afterwards(*run, at_change(nth) + " the process is killed");
    }
  }

  /// Each operation from the first opening on fails, once or for good; then the power is lost.
  /// Returns how often.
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

  /// Empty: the script ended before the fault.
  [[nodiscard]] std::optional<Run> run_into_fault(std::uint64_t nth) const {
    Run run = run_script();
    if (bench.faulty().matched() >= nth) return run;
    expect_whole(run);
    bench.faulty().heal();
    return std::nullopt;
  }
};

}  // namespace raftkit::testing
