// What a snapshot store on a Disk still holds when the process is killed or the power is lost, at
// each change it makes.
#include "testing/conformance/snapshot_script.hpp"

namespace raftkit::testing {

namespace {

/// Opens it after a crash.
Shelf expect_recovered(SnapshotStoreBench& bench,
                       Footprints& footprints,
                       const SnapshotScript& script,
                       std::size_t done,
                       const std::string& when) {
  expect_ok(when + ": the store cannot be opened", bench.try_open());
  const Shelf held = expect_held(bench.store(), script, done, when);
  footprints.expect_clean(bench.memory(), held, when);
  return held;
}

/// What was found once may have been relied on: the log may have been cut there.
void expect_durable(SnapshotStoreBench& bench, const Shelf& held, const std::string& when) {
  bench.lose_power(1, Survivors::none);
  bench.open();
  const auto again = value_of(when + ": the store cannot be read", everything(bench.store()));
  require(are_on(again, held),
          when,
          ": the store's content was not durable: it has",
          to_text(again),
          " after a second power loss, but had",
          to_text(held));
}

void power_loss_at_any_change(SnapshotStoreBench& bench) {
  std::size_t places = 0;
  std::size_t losses = 0;
  for (std::uint64_t seed = 1; seed <= bench.options().scripts; ++seed) {
    const SnapshotScript script = make_snapshot_script(seed);
    Footprints footprints(bench.subject());
    places += crashes(bench, script).lose_power_at_each_change([&](auto& run, auto& when) {
      ++losses;
      const Shelf held = expect_recovered(bench, footprints, script, run.done, when);
      expect_usable(bench.store(), when);
      expect_durable(bench, held, when);
    });
  }
  bench.count(std::to_string(losses) + " power losses at " + std::to_string(places) + " places");
  RAFTKIT_EXPECT(places > 0 || bench.options().scripts == 0);
}

void kill_at_any_change(SnapshotStoreBench& bench) {
  std::size_t kills = 0;
  for (std::uint64_t seed = 1; seed <= bench.options().scripts; ++seed) {
    const SnapshotScript script = make_snapshot_script(seed);
    Footprints footprints(bench.subject());
    kills += crashes(bench, script).kill_at_each_change([&](auto& run, auto& when) {
      const Shelf held = expect_recovered(bench, footprints, script, run.done, when);
      expect_durable(bench, held, when);
      expect_usable(bench.store(), when);
    });
  }
  bench.count(std::to_string(kills) + " kills");
  RAFTKIT_EXPECT(kills > 0 || bench.options().scripts == 0);
}

/// Opening a store that a crash has left is as little the end of it, wherever the crash was.
void opening_interrupted(SnapshotStoreBench& bench) {
  const SnapshotScript script = make_snapshot_script(1);
  Footprints footprints(bench.subject());
  std::size_t interruptions = 0;
  for (const auto operation : {DiskOperation::change, DiskOperation::read}) {
    bool is_over = false;
    for (std::uint64_t crash = 1; !is_over; ++crash) {
      for (std::uint64_t nth = 1;; ++nth) {
        bench.start_anew();
        bench.faulty().set({.nth = crash, .lasts = true});
        const SnapshotRun run = run_script(bench.store(), script);
        is_over = bench.faulty().matched() < crash;
        bench.lose_power(nth, Survivors::all);
        bench.faulty().set({.operation = operation, .nth = nth, .lasts = true});
        const bool is_open = bench.try_open().has_value();
        const std::string when =
            at_change(crash) + " the power is lost, and opening is interrupted";
        if (bench.faulty().matched() < nth) {
          bench.faulty().heal();
          require(is_open, when, ": the store cannot be opened although no fault was injected");
          break;
        }
        ++interruptions;
        bench.lose_power(nth, Survivors::any);
        const Shelf held = expect_recovered(bench, footprints, script, run.done, when);
        expect_durable(bench, held, when);
      }
    }
  }
  bench.count(std::to_string(interruptions) + " interruptions");
}

}  // namespace

CaseDefinitions<SnapshotStoreBench> snapshot_store_crash_cases() {
  return {
      {"a power loss at any change takes nothing that was committed, and leaves nothing else",
       power_loss_at_any_change},
      {"what is found after a kill at any change is durable", kill_at_any_change},
      {"opening may be interrupted anywhere", opening_interrupted},
  };
}

}  // namespace raftkit::testing
