// What a log on a Disk does when one thing happens at an unlucky moment, and then all is well.
#include <chrono>
#include <future>

#include "testing/conformance/log_script.hpp"
#include "testing/conformance/log_storage_bench.hpp"

namespace raftkit::testing {

namespace {

/// Whatever is done later may make up for what has failed, so the power goes before that.
void failure_that_passes(LogStorageBench& bench) {
  std::size_t failures = 0;
  for (const auto operation : {DiskOperation::open,
                               DiskOperation::write,
                               DiskOperation::reserve,
                               DiskOperation::sync,
                               DiskOperation::sync_directory,
                               DiskOperation::rename,
                               DiskOperation::remove,
                               DiskOperation::make_directory,
                               DiskOperation::read}) {
    for (std::uint64_t nth = 1;; ++nth) {
      bench.start_with({.operation = operation, .nth = nth});
      const auto has_failed = [&] { return bench.faulty().matched() >= nth; };
      ScriptRun run;
      if (bench.try_open()) run = run_script(bench.store(), has_failed);
      if (!has_failed()) break;
      ++failures;
      bench.lose_power(nth, Survivors::none);
      bench.open();
      const auto held = loaded(bench.store());
      require(held.has_value() && (*held == after(run.done) || *held == after(run.done + 1)),
              at_time(operation, nth),
              " once, and acknowledged data is missing after a power loss");
    }
    bench.faulty().heal();
  }
  bench.count(std::to_string(failures) + " failures");
  RAFTKIT_EXPECT(failures > kScriptSteps);
}

constexpr std::uint64_t kEntries = 40;

/// What another thread does while a read is under way.
using Change = void (*)(LogStorage& log);

void append(LogStorage& log, std::uint64_t term, std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t index = first; index <= last; ++index)
    RAFTKIT_EXPECT(write(log, Batch().append(term, index, script_payload(term, index))));
}

/// As many again.
void append_behind(LogStorage& log, std::uint64_t term) {
  append(log, term, kEntries + 1, 2 * kEntries);
}

/// Entries go, and what they took may be used for others.
void compact(LogStorage& log) {
  RAFTKIT_EXPECT(log.compact({}, snapshot(1, kEntries), Index{kEntries}));
  append_behind(log, 1);
}

/// A new leader's take their place.
void replace(LogStorage& log) {
  RAFTKIT_EXPECT(write(log, Batch().truncate(2)));
  append(log, 2, 2, kEntries);
}

/// A snapshot takes the place of all of them.
void install(LogStorage& log) {
  RAFTKIT_EXPECT(write(log, Batch().install(3, kEntries)));
  append_behind(log, 3);
}

/// Reads as it was before the change, or as it is after it, never as something between the two.
void expect_of_one_moment(const Result<std::vector<Entry>>& found, const std::string& when) {
  if (!found) {
    require(found.error() == Errc::compacted || found.error() == Errc::unavailable,
            when,
            ": unexpected error: ",
            found.error().message());
    return;
  }
  RAFTKIT_EXPECT(!found->empty());
  const std::uint64_t newest = found->back().id.term.value;
  for (std::size_t at = 0; at < found->size(); ++at) {
    const std::uint64_t index = 1 + at;
    const std::uint64_t term = index == 1 ? 1 : newest;
    require((*found)[at] == entry(term, index, script_payload(term, index)),
            when,
            ": entry ",
            std::to_string(index),
            " differs from the entry that was written");
  }
}

/// Whether the read had so many steps.
bool change_amid_a_read(LogStorageBench& bench, Change change, std::uint64_t nth) {
  // A log may make one wait for the other: then the read goes on before the change.
  constexpr std::chrono::milliseconds patience{200};
  bench.start_anew();
  append(bench.store(), 1, 1, kEntries);
  bench.open();  // so that it is read from the disk
  std::future<void> changed;
  bench.faulty().interrupt_read(nth, [&] {
    changed = std::async(std::launch::async, change, std::ref(bench.store()));
    static_cast<void>(changed.wait_for(patience));
  });
  const auto found = read(bench.store(), 1, kEntries);
  bench.faulty().interrupt_read(0, nullptr);
  if (!changed.valid()) return false;
  changed.get();
  expect_of_one_moment(found, "during step " + std::to_string(nth) + " of a read");
  return true;
}

void changes_amid_reads(LogStorageBench& bench) {
  std::size_t steps = 0;
  for (const Change change : {compact, replace, install}) {
    for (std::uint64_t nth = 1; change_amid_a_read(bench, change, nth); ++nth)
      ++steps;
  }
  bench.count(std::to_string(steps) + " steps");
}

}  // namespace

CaseDefinitions<LogStorageBench> log_storage_moment_cases() {
  return {
      {"what is acknowledged after an operation that failed once is durable", failure_that_passes},
      {"a read is of one moment, whatever is compacted, replaced or reused amid it",
       changes_amid_reads},
  };
}

}  // namespace raftkit::testing
