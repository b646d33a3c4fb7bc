// What a SharedLog on a Disk keeps when the disk fails or is full, and what its calls cost.
#include <chrono>
#include <future>

#include "testing/conformance/crashes.hpp"
#include "testing/conformance/shared_log_bench.hpp"
#include "testing/disk/read_counting_disk.hpp"

namespace raftkit::testing {

namespace {

/// Calls of every kind, and the content of the log before and after each of them.
struct SharedScript {
  std::vector<SharedCall> calls;
  std::vector<LogContent> contents = {{}};

  SharedScript() {
    using Kind = SharedCall::Kind;
    SharedCalls source(3, 4, 6000);
    for (int round = 0; round < 2; ++round) {
      for (const Kind kind :
           {Kind::write, Kind::begin, Kind::write, Kind::compact, Kind::move, Kind::erase}) {
        calls.push_back(source.next(kind));
        contents.push_back(source.content());
      }
    }
  }
};

/// The run of the script is the number of calls that have succeeded.
Crashes<LogStorageBench, std::size_t> shared_crashes(LogStorageBench& bench,
                                                     const SharedScript& script) {
  const auto run = [&] {
    std::size_t done = 0;
    while (done < script.calls.size() && script.calls[done].run(bench.store()))
      ++done;
    return done;
  };
  const auto expect_whole = [&](std::size_t done) {
    require(done == script.calls.size(), "the log failed although no fault was injected");
    RAFTKIT_EXPECT(read_content(bench.store()) == script.contents.back());
  };
  return {bench, run, expect_whole};
}

void expect_each_group_whole(LogStorageBench& bench,
                             const SharedScript& script,
                             std::size_t done,
                             const std::string& when) {
  const auto opened = bench.try_open();
  require(opened.has_value(), when, ": cannot open: ", opened ? "" : opened.error().message());
  const LogContent& after = script.contents[std::min(done + 1, script.calls.size())];
  require(is_between(read_content(bench.store(), when), script.contents[done], after),
          when,
          ": a group is neither as before call ",
          done + 1,
          " nor as after it");
}

void shared_power_loss(LogStorageBench& bench) {
  const SharedScript script;
  const std::size_t places =
      shared_crashes(bench, script)
          .lose_power_at_each_change([&](std::size_t done, const std::string& when) {
            expect_each_group_whole(bench, script, done, when);
          });
  bench.count(std::to_string(places) + " places");
  RAFTKIT_EXPECT(places >= script.calls.size());
}

void shared_failures(LogStorageBench& bench) {
  const SharedScript script;
  std::size_t failures = 0;
  for (const Errc code : {Errc::io_error, Errc::out_of_space}) {
    failures += shared_crashes(bench, script)
                    .fail_each_operation(
                        code,
                        [](std::size_t /*done*/, const std::string& /*when*/) {},
                        [&](std::size_t done, const std::string& when) {
                          expect_each_group_whole(bench, script, done, when);
                        });
  }
  bench.count(std::to_string(failures) + " failures");
  RAFTKIT_EXPECT(failures >= script.calls.size());
}

void shared_full_disk(LogStorageBench& bench) {
  const std::string payload(2000, 'f');
  SharedLog& log = shared_of(bench);
  RAFTKIT_EXPECT(log.begin(new_replicas(3, payload + payload)));
  bench.memory().set_capacity(0);
  Result<std::vector<GroupId>> written = std::vector<GroupId>();
  for (std::uint64_t index = 2; written && index < 200'000; ++index)
    written = log.write_groups(entry_for_each(1, index, payload));
  RAFTKIT_EXPECT(!written && written.error() == Errc::out_of_space);

  const LogContent before = read_content(bench.store());
  const NewReplica replica{NodeId{1}, Batch(GroupId{4}).append(1, 1, payload)};
  const auto begun = log.begin({&replica, 1});
  RAFTKIT_EXPECT(!begun && begun.error() == Errc::out_of_space);
  const auto moved = log.move(std::vector{GroupId{2}});
  RAFTKIT_EXPECT(!moved && moved.error() == Errc::out_of_space);
  RAFTKIT_EXPECT(read_content(bench.store()) == before);

  const LogCompaction compaction{GroupId{2}, snapshot(1, 1), Index{2}};
  const bool compacts = log.compact_groups({&compaction, 1}).has_value();
  const ReplicaId erased{GroupId{1}, NodeId{1}};
  require(!compacts || log.erase({&erased, 1}),
          "the log compacts on a full disk, but cannot erase");
}

/// The bench's log is closed while this one is open.
std::unique_ptr<LogStorage> open_through(storage::Disk& disk, LogStorageBench& bench) {
  bench.close();
  auto log = bench.subject().open(disk, bench.directory());
  require(log.has_value(), "cannot open: ", log ? "" : log.error().message());
  return *std::move(log);
}

void shared_calls_sync_once(LogStorageBench& bench) {
  constexpr std::uint64_t groups = 20;
  const ReplicaId first{GroupId{groups + 1}, NodeId{1}};
  RAFTKIT_EXPECT(shared_of(bench).erase({&first, 1}));  // the log may have to change its format
  storage::DiskCounters counters;
  const auto disk = storage::make_counting_disk(bench.faulty(), counters);
  const auto log = open_through(*disk, bench);

  SharedCall call;
  call.begun = new_replicas(groups);
  call.batches = entry_for_each(groups, 2);
  for (std::uint64_t group = 1; group <= groups; ++group) {
    call.compactions.push_back({GroupId{group}, snapshot(1, 1), Index{2}});
    call.moved.push_back(GroupId{group});
    call.erased.push_back({GroupId{group}, NodeId{1}});
  }
  // Work in the background may sync too, so this allows a few more than the five of the calls.
  const std::uint64_t before = counters.file_syncs;
  using Kind = SharedCall::Kind;
  for (const Kind kind : {Kind::begin, Kind::write, Kind::compact, Kind::move, Kind::erase}) {
    call.kind = kind;
    RAFTKIT_EXPECT(call.run(*log));
  }
  const std::uint64_t syncs = counters.file_syncs - before;
  bench.count(std::to_string(syncs) + " syncs");
  require(syncs <= 8, "five calls for ", groups, " groups took ", syncs, " syncs");
}

void shared_reads_cost_one_group(LogStorageBench& bench) {
  constexpr std::uint64_t groups = 100;
  constexpr std::uint64_t entries = 4;
  const std::string payload(500, 'r');
  RAFTKIT_EXPECT(shared_of(bench).begin(new_replicas(groups, payload)));
  for (std::uint64_t index = 2; index <= entries; ++index)
    RAFTKIT_EXPECT(shared_of(bench).write_groups(entry_for_each(groups, index, payload)));
  ReadCountingDisk disk(bench.faulty());
  const auto log = open_through(disk, bench);

  const std::uint64_t before = disk.read_bytes();
  RAFTKIT_EXPECT(read_content(*log).at(GroupId{groups}).entries.size() == entries);

  const std::uint64_t read_bytes = disk.read_bytes() - before;
  const std::uint64_t returned = groups * entries * payload.size();
  bench.count(std::to_string(read_bytes) + " bytes read for " + std::to_string(returned));
  require(read_bytes <= 3 * returned, "the log read ", read_bytes, " bytes to return ", returned);
}

/// Moves all groups twice, so that the log may reuse the place where they were.
void move_and_reuse(SharedLog& log) {
  const std::vector groups = {GroupId{1}, GroupId{2}};
  RAFTKIT_EXPECT(log.move(groups));
  RAFTKIT_EXPECT(log.move(groups));
}

void move_amid_a_read(LogStorageBench& bench) {
  constexpr std::uint64_t entries = 12;
  // A log may make the move wait for the read.
  constexpr std::chrono::milliseconds patience{200};
  const std::string payload(7000, 'm');
  for (std::uint64_t nth = 1;; ++nth) {
    bench.start_anew();
    RAFTKIT_EXPECT(shared_of(bench).begin(new_replicas(2, payload)));
    for (std::uint64_t index = 2; index <= entries; ++index)
      RAFTKIT_EXPECT(shared_of(bench).write_groups(entry_for_each(2, index, payload)));
    const LogContent before = read_content(bench.store());
    bench.open();  // so that the entries come from the disk
    std::future<void> moved;
    bench.faulty().interrupt_read(nth, [&] {
      moved = std::async(std::launch::async, move_and_reuse, std::ref(shared_of(bench)));
      static_cast<void>(moved.wait_for(patience));
    });
    const auto found = read_all(bench.store(), 1, entries, GroupId{1});
    bench.faulty().interrupt_read(0, nullptr);
    if (!moved.valid()) return;
    moved.get();
    require(found && *found == before.at(GroupId{1}).entries, "a move disturbed read step ", nth);
    bench.count(std::to_string(nth) + " steps");
  }
}

}  // namespace

CaseDefinitions<LogStorageBench> shared_log_disk_cases() {
  return {
      {"a power loss at any change leaves each group as before or after its call",
       if_shared<shared_power_loss>},
      {"a failed disk operation leaves each group as before or after its call",
       if_shared<shared_failures>},
      {"a full disk refuses new and moved replicas, but not an erase", if_shared<shared_full_disk>},
      {"a call syncs once however many groups it names", if_shared<shared_calls_sync_once>},
      {"reading a group costs about what the group holds", if_shared<shared_reads_cost_one_group>},
      {"a move does not disturb a read of its group", if_shared<move_amid_a_read>},
  };
}

}  // namespace raftkit::testing
