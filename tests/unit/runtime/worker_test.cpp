// The threads for the disk and the state machine.
#include <future>
#include <mutex>

#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

#include "runtime/apply_worker.hpp"
#include "runtime/disk_worker.hpp"
#include "support/batches.hpp"
#include "support/driver_group.hpp"
#include "support/machines.hpp"
#include "support/snapshots.hpp"

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above

namespace {

class BrokenLog final : public LogStorage {
 public:
  Result<std::optional<LoadedLog>> load(GroupId) override { return Errc::io_error; }
  Result<void> write(std::span<const PersistBatch>) override {
    ++calls;
    if (calls == 1) throw std::runtime_error("first");
    return {};
  }
  Result<std::vector<Entry>> read(const LogRange&) override { return Errc::io_error; }
  Result<void> compact(GroupId, const SnapshotMeta&, Index) override {
    ++calls;
    return {};
  }
  int calls = 0;
};

/// Notes what it did, and has no room for writes until there is some.
class FullLog final : public LogStorage {
 public:
  Result<std::optional<LoadedLog>> load(GroupId) override { return Errc::io_error; }
  Result<void> write(std::span<const PersistBatch> batches) override {
    if (!has_room) return Error(Errc::out_of_space, "none");
    for (const PersistBatch& batch : batches)
      done.push_back("wrote " + to_string(batch.append.front().id.index));
    return {};
  }
  Result<std::vector<Entry>> read(const LogRange&) override { return Errc::io_error; }
  Result<void> compact(GroupId, const SnapshotMeta& at, Index) override {
    if (compaction_outcome) done.push_back("compacted at " + to_string(at.last.index));
    return compaction_outcome;
  }
  Result<void> compaction_outcome;
  bool has_room = false;
  std::vector<std::string> done;
};

hub::LogMaintenance compaction_at(std::uint64_t index) {
  hub::LogMaintenance maintenance;
  maintenance.compact.push_back({{}, snapshot(1, index), Index{index}});
  return maintenance;
}

/// A disk worker on a full log, and what it reports.
struct FullBench {
  void drain() {
    std::promise<void> done;
    worker.when_drained([&] { done.set_value(); });
    done.get_future().wait();
  }

  test::NullMetrics metrics;
  FullLog log;
  std::vector<std::string> reports;  // one worker thread at a time
  runtime::DiskWorker worker{
      log,
      metrics,
      {.written =
           [this](const hub::WriteReport& report) {
             reports.push_back(std::to_string(report.batches.size()) +
                               (report.outcome ? " written" : " failed"));
           },
       .is_full = [this](const Error& error) { reports.push_back("full: " + error.message()); },
       .has_room = [this] { reports.emplace_back("room"); },
       .maintained =
           [this](const hub::MaintenanceReport& report) {
             reports.emplace_back(report.compacted ? "compacted" : "not compacted");
           }}};
};

/// Fails in the way it is told to.
class Fallible final : public StateMachine {
 public:
  void apply(std::span<const Command>, EntryId, std::span<Bytes>) override {
    ++applied;
    if (applied == 1) throw 7;  // NOLINT(hicpp-exception-baseclass): embedders do such things
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    if (gives_nothing) return std::unique_ptr<SnapshotSource>();
    if (capture_error) return *capture_error;
    return make_snapshot_source(meta, Bytes::copy_of("state"));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta&) override {
    return std::unique_ptr<SnapshotSink>();
  }
  int applied = 0;
  std::optional<Error> capture_error;
  bool gives_nothing = false;
};

class NoRoom final : public SnapshotStore {
 public:
  Result<std::vector<SnapshotMeta>> list() override { return std::vector<SnapshotMeta>(); }
  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta&) override {
    return Errc::out_of_space;
  }
  Result<std::unique_ptr<SnapshotSource>> open(EntryId) override { return Errc::not_found; }
  Result<void> remove(EntryId) override { return {}; }
};

/// Has every snapshot, and none to hand out.
class NullStore final : public SnapshotStore {
 public:
  Result<std::vector<SnapshotMeta>> list() override { return std::vector<SnapshotMeta>(); }
  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta&) override {
    return std::unique_ptr<SnapshotSink>();
  }
  Result<std::unique_ptr<SnapshotSource>> open(EntryId) override {
    return std::unique_ptr<SnapshotSource>();
  }
  Result<void> remove(EntryId) override { return {}; }
};

/// An apply worker and what it reports.
struct Bench : runtime::ApplyWorker::Reports {
  explicit Bench(SnapshotStore& store)
      : worker(pool, machine, StateMachineKind::in_memory, store, metrics, *this) {}

  void on_applied(driver::ApplyBatch batch, Result<void> outcome) override {
    applied.push_back(batch.last.index);
    note(outcome);
  }
  void on_restored(SnapshotMeta, Result<void> outcome) override { note(outcome); }
  void on_saved(SnapshotMeta, Result<void> outcome) override { note(outcome); }
  void on_room(Result<void>) override {}
  void on_captured(Envelope, Result<std::unique_ptr<SnapshotSource>> source) override {
    note(source ? Result<void>() : source.error());
  }
  void note(const Result<void>& outcome) {
    const std::lock_guard lock(mutex);
    outcomes.push_back(outcome);
  }

  void drain() {
    std::promise<void> done;
    worker.when_drained([&] { done.set_value(); });
    done.get_future().wait();
  }

  test::NullMetrics metrics;
  Fallible machine;
  std::vector<Index> applied;
  std::mutex mutex;  // guards outcomes: snapshot files have a thread of their own
  std::vector<Result<void>> outcomes;
  runtime::ApplyPool pool{1, {}};
  runtime::ApplyWorker worker;
};

driver::ApplyBatch batch_at(std::uint64_t index) {
  driver::ApplyBatch batch;
  batch.last = {Term{1}, Index{index}};
  return batch;
}

}  // namespace

TEST_CASE("A backlog is applied in turns, which grow while they are quick", "[runtime]") {
  struct Turns final : runtime::ApplyPool::Lane {
    explicit Turns(runtime::ApplyPool& its) : pool(its) {}
    void work(std::vector<runtime::ApplyPool::Job>& jobs) override {
      const auto& batch = std::get<driver::ApplyBatch>(jobs.at(0));
      ends.push_back(batch.last.index.value);
      own.push_back(batch.own.size());
      for (int tick = 0; ends.size() > 2 && tick < 11; ++tick)
        pool.tick(10);
      if (batch.last.index == Index{701}) done.set_value();
    }

    runtime::ApplyPool& pool;
    std::vector<std::uint64_t> ends;
    std::vector<std::size_t> own;
    std::promise<void> done;
  };
  runtime::ApplyPool pool{1, {}};
  Turns lane(pool);
  driver::ApplyBatch backlog = batch_at(701);
  backlog.own = {{Term{1}, Index{1}}, backlog.last};
  for (Index index{2}; index < backlog.last.index; ++index)
    backlog.commands.push_back({{Term{1}, index}, {}});

  pool.add(lane, std::move(backlog));
  pool.wake();
  lane.done.get_future().wait();
  pool.close(lane);

  CHECK(lane.ends == std::vector<std::uint64_t>{65, 193, 449, 577, 641, 701});
  CHECK(lane.own == std::vector<std::size_t>{1, 0, 0, 0, 0, 1});
}

TEST_CASE("After a failed write the log is not touched any more", "[runtime]") {
  BrokenLog log;
  test::NullMetrics metrics;
  std::vector<Result<void>> outcomes;
  runtime::DiskWorker worker(
      log,
      metrics,
      {.written = [&](const hub::WriteReport& report) { outcomes.push_back(report.outcome); },
       .is_full = [](const Error&) {},
       .has_room = [] {},
       .maintained =
           [&](const hub::MaintenanceReport& report) { outcomes.push_back(report.compacted); }});
  const auto drain = [&] {
    std::promise<void> done;
    worker.when_drained([&] { done.set_value(); });
    done.get_future().wait();
  };

  worker.write(Batch().append(1, 2));
  drain();
  worker.write(Batch().append(1, 3));
  worker.maintain(compaction_at(1));
  drain();

  REQUIRE(outcomes.size() == 3);
  for (const auto& outcome : outcomes) {
    REQUIRE_FALSE(outcome);
    CHECK(outcome.error() == Errc::storage_failed);
    CHECK(outcome.error().message() == "exception: first");
  }
  CHECK(log.calls == 1);
}

TEST_CASE("What finds no room is held, in order, and compactions pass it", "[runtime]") {
  FullBench bench;
  bench.worker.write(Batch().append(1, 2));
  bench.drain();
  bench.worker.write(Batch().append(1, 3));
  bench.worker.try_held();
  bench.drain();
  CHECK(bench.reports == std::vector<std::string>{"full: none", "full: none"});

  bench.worker.maintain(compaction_at(1));
  bench.drain();
  CHECK(bench.log.done == std::vector<std::string>{"compacted at 1"});
  CHECK(bench.reports.back() == "compacted");

  bench.log.has_room = true;
  bench.worker.write(Batch().append(1, 4));
  bench.drain();
  CHECK(bench.log.done.size() == 1);
  bench.worker.try_held();
  bench.drain();
  CHECK(bench.log.done ==
        std::vector<std::string>{"compacted at 1", "wrote 2", "wrote 3", "wrote 4"});
  CHECK(std::vector<std::string>(bench.reports.end() - 2, bench.reports.end()) ==
        std::vector<std::string>{"3 written", "room"});

  const std::size_t reported = bench.reports.size();
  bench.worker.try_held();
  bench.drain();
  CHECK(bench.reports.size() == reported);
}

TEST_CASE("A failed compaction ends the use of the log, unless it only lacked room", "[runtime]") {
  FullBench bench;
  bench.log.has_room = true;
  const bool lacks_room = GENERATE(true, false);
  bench.log.compaction_outcome = lacks_room ? Errc::out_of_space : Errc::io_error;

  bench.worker.maintain(compaction_at(1));
  bench.worker.write(Batch().append(1, 2));
  bench.drain();

  CHECK(bench.reports ==
        std::vector<std::string>{"not compacted", lacks_room ? "1 written" : "1 failed"});
  CHECK(bench.log.done.size() == (lacks_room ? 1 : 0));
}

TEST_CASE("Writes that arrive during a compaction share the sync of those that wait for it",
          "[runtime]") {
  FullLog log;
  log.has_room = true;
  test::NullMetrics metrics;
  std::vector<std::size_t> writes_per_sync;
  std::promise<void> done;
  // The reports add the jobs, so each job arrives at a known step of the worker.
  runtime::DiskWorker worker(log,
                             metrics,
                             {.written =
                                  [&](const hub::WriteReport& report) {
                                    writes_per_sync.push_back(report.batches.size());
                                    if (writes_per_sync.size() > 1) return;
                                    worker.maintain(compaction_at(1));
                                    worker.write(Batch().append(1, 3));
                                  },
                              .is_full = [](const Error&) {},
                              .has_room = [] {},
                              .maintained =
                                  [&](const hub::MaintenanceReport&) {
                                    worker.write(Batch().append(1, 4));
                                    worker.when_drained([&] { done.set_value(); });
                                    worker.write(Batch().append(1, 5));
                                  }});

  worker.write(Batch().append(1, 2));
  done.get_future().wait();
  worker.stop();

  // The last write does not overtake the function before it.
  CHECK(writes_per_sync == std::vector<std::size_t>{1, 2, 1});
  CHECK(log.done ==
        std::vector<std::string>{"wrote 2", "compacted at 1", "wrote 3", "wrote 4", "wrote 5"});
}

TEST_CASE("The sync of a state machine on disk is measured as the saving of a snapshot",
          "[runtime]") {
  class OnDisk final : public InertMachine {
   public:
    void async_sync(std::function<void(Result<Index>)> done) override {
      complete = std::move(done);
    }
    std::function<void(Result<Index>)> complete;
  } machine;
  class Saves final : public MetricsSink {
   public:
    void add(CounterMetric, std::uint64_t) override {}
    void set(GaugeMetric, std::uint64_t) override {}
    void observe(HistogramMetric histogram, double) override {
      if (histogram == HistogramMetric::snapshot_save) ++count;
    }
    int count = 0;
  } saves;
  NullStore store;
  Bench reports(store);
  runtime::ApplyWorker worker(
      reports.pool, machine, StateMachineKind::on_disk, store, saves, reports);
  worker.save(snapshot(1, 5));
  std::promise<void> asked;
  worker.when_drained([&] { asked.set_value(); });
  asked.get_future().wait();
  REQUIRE(saves.count == 0);

  SECTION("when it completes") {
    machine.complete(Index{5});
    CHECK(saves.count == 1);
  }
  SECTION("but not if it saves nothing") {
    machine.complete(Error(Errc::not_supported));
    CHECK(saves.count == 0);
  }
  SECTION("and not after the stop, when the sink may be gone") {
    worker.stop();
    machine.complete(Index{5});
    CHECK(saves.count == 0);
  }
}

TEST_CASE("Batches that have gathered are applied as one, and pass no snapshot", "[runtime]") {
  const auto store = storage::make_memory_snapshot_store();
  Bench bench(*store);
  bench.machine.applied = 1;  // Only the first call fails.

  bench.worker.apply(batch_at(2));
  bench.worker.apply(batch_at(3));
  bench.worker.save(snapshot(1, 3));
  bench.worker.apply(batch_at(4));
  bench.worker.apply(batch_at(5));
  bench.drain();

  CHECK(bench.applied == std::vector{Index{3}, Index{5}});
}

TEST_CASE("A state machine that has failed is left alone", "[runtime]") {
  const auto store = storage::make_memory_snapshot_store();
  Bench bench(*store);

  bench.worker.apply(batch_at(2));
  bench.drain();
  bench.worker.apply(batch_at(3));
  bench.worker.restore(snapshot(1, 9));
  bench.worker.save(snapshot(1, 3));
  bench.drain();

  REQUIRE(bench.outcomes.size() == 4);
  for (const auto& outcome : bench.outcomes)
    CHECK(outcome.error() == Errc::state_machine_failed);
  CHECK(bench.machine.applied == 1);
}

TEST_CASE("A snapshot file that cannot be made is not the state machine's failure", "[runtime]") {
  NoRoom store;
  Bench bench(store);

  bench.worker.save(snapshot(1, 3));
  bench.drain();
  bench.machine.capture_error = Error(Errc::io_error, "no such page");
  bench.worker.save(snapshot(1, 4));
  bench.drain();
  bench.machine.capture_error = Error(Errc::not_supported);
  bench.worker.save(snapshot(1, 5));
  bench.drain();

  REQUIRE(bench.outcomes.size() == 3);
  CHECK(bench.outcomes[0].error() == Errc::out_of_space);
  CHECK(bench.outcomes[1].error() == Errc::state_machine_failed);
  CHECK(bench.outcomes[1].error().message() == "no such page");
  CHECK(bench.outcomes[2].error() == Errc::not_supported);
}

TEST_CASE("A null pointer of the embedder's is an error like any other", "[runtime]") {
  const auto good_store = storage::make_memory_snapshot_store();
  REQUIRE((*good_store->create(snapshot(1, 9)))->commit());
  NullStore null_store;
  const Envelope request{{}, NodeId{1}, NodeId{2}, Term{1}, SnapshotRequest{snapshot(1, 9)}};
  const auto outcome_of = [](SnapshotStore& store, const std::function<void(Bench&)>& call) {
    Bench bench(store);
    call(bench);
    bench.drain();
    REQUIRE(bench.outcomes.size() == 1);
    REQUIRE_FALSE(bench.outcomes[0]);
    return bench.outcomes[0].error().message();
  };

  CHECK(outcome_of(*good_store, [](Bench& bench) { bench.worker.restore(snapshot(1, 9)); }) ==
        "StateMachine::restore returned a null pointer");
  CHECK(outcome_of(*good_store, [](Bench& bench) {
          bench.machine.gives_nothing = true;
          bench.worker.save(snapshot(1, 9));
        }) == "StateMachine::capture returned a null pointer");
  CHECK(outcome_of(null_store, [](Bench& bench) { bench.worker.restore(snapshot(1, 9)); }) ==
        "SnapshotStore::open returned a null pointer");
  CHECK(outcome_of(null_store, [](Bench& bench) { bench.worker.save(snapshot(1, 9)); }) ==
        "SnapshotStore::create returned a null pointer");
  CHECK(outcome_of(null_store, [&](Bench& bench) {
          bench.worker.capture(request, snapshot(1, 9));
        }) == "SnapshotStore::open returned a null pointer");
}
