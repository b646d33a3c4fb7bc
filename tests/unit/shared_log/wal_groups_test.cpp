// A write-ahead log with many groups: what it frees, and what it reads and writes.
#include <map>

#include "shared_wal.hpp"
#include "storage/log_shape.hpp"
#include "storage/wal/group_index.hpp"
#include "testing/disk/read_counting_disk.hpp"

namespace raftkit::test {

namespace {

using testing::entry_for_each;
using testing::new_replicas;
using testing::read_content;
using GroupIds = std::vector<GroupId>;

constexpr std::uint64_t kManyGroups = 10'000;

GroupIds oldest_groups(SharedWal& log) {
  GroupIds groups;
  for (const LogHolder& holder : log.shared().oldest())
    groups.push_back(holder.group);
  return groups;
}

/// Leaves out the preallocated segment, which must exist.
std::uint64_t bytes_in_use(SharedWal& log) {
  std::vector<std::string> paths = log.segments();
  paths.pop_back();
  std::uint64_t bytes = 0;
  for (const std::string& path : paths)
    bytes += log.memory().file_size(path).value();
  return bytes;
}

/// Groups 1 to 3 have one entry in the oldest segment. Group 4 has written several segments since.
void leave_idle_groups_behind(SharedWal& log) {
  REQUIRE(log.shared().begin(new_replicas(4)));
  REQUIRE(log.fill(4, 2, 150));
  REQUIRE(log->compact(GroupId{4}, snapshot(1, 150), Index{151}));
  REQUIRE(log.segments().size() > 5);
}

/// Runs one call. The power may fail during it, or after it.
void run_with_power_loss(SharedWal& log, testing::SharedCalls& calls, std::uint64_t seed) {
  const testing::LogContent before = calls.content();
  if (seed % 7 == 0) log.faulty().set({.nth = 1 + seed / 7 % 9, .lasts = true});
  const bool is_done = calls.next().run(*log).has_value();
  if (seed % 7 == 0) {
    log.lose_power(seed, Survivors::any);
    REQUIRE(log.try_open());
  }
  testing::LogContent found = read_content(*log);
  REQUIRE((is_done ? found == calls.content()
                   : seed % 7 == 0 && testing::is_between(found, before, calls.content())));
  calls.reset(std::move(found));
}

}  // namespace

TEST_CASE("The oldest segment is freed when its last group is moved, erased or compacted",
          "[storage][wal]") {
  SharedWal log;
  leave_idle_groups_behind(log);
  const std::size_t last = GENERATE(0U, 1U, 2U);
  testing::SharedCall call;
  call.moved = {GroupId{1}};
  call.erased = {{GroupId{2}, NodeId{1}}};
  call.compactions = {{GroupId{3}, snapshot(1, 1), Index{2}}};
  using Kind = testing::SharedCall::Kind;
  const auto release = [&](std::size_t which) {
    call.kind = std::array{Kind::move, Kind::erase, Kind::compact}.at(which % 3);
    return call.run(*log);
  };

  REQUIRE((release(last + 1) && release(last + 2)));
  CHECK(oldest_groups(log) == GroupIds{GroupId{last + 1}});
  REQUIRE(release(last));

  CHECK(log.segments().size() == 2);
  CHECK(log.shared().oldest().empty());
}

TEST_CASE("A log knows its size and its oldest groups, also after a restart", "[storage][wal]") {
  SharedWal log;
  leave_idle_groups_behind(log);
  if (GENERATE(false, true)) REQUIRE(log.try_open());

  CHECK(oldest_groups(log) == GroupIds{GroupId{1}, GroupId{2}, GroupId{3}});
  CHECK(log.shared().used_bytes() == bytes_in_use(log));
  REQUIRE(log.shared().move(oldest_groups(log)));
  CHECK(log.shared().used_bytes() == bytes_in_use(log));
}

TEST_CASE("The live bytes of a group shrink when a compaction cuts into a moved batch",
          "[storage][wal]") {
  SharedWal log;
  REQUIRE(log.shared().begin(new_replicas(2, std::string(2000, 'f'))));
  const GroupIds both = {GroupId{1}, GroupId{2}};
  REQUIRE((log.fill(1, 2, 20) && log.shared().move(both) && log.fill(2, 2, 50)));
  CHECK(log.shared().oldest().at(0).live_bytes / 2000 == 20);

  REQUIRE(log->compact(GroupId{1}, snapshot(1, 17), Index{18}));

  CHECK(log.shared().oldest().at(0).live_bytes / 2000 == 3);
}

TEST_CASE("A log on a full disk compacts and erases, and continues in the space that this frees",
          "[storage][wal][faults]") {
  SharedWal log;
  REQUIRE(log.shared().begin(new_replicas(2)));
  log.memory().set_capacity(300 << 10);
  REQUIRE(log.fill(1, 2, 1000).error() == Errc::out_of_space);

  const LogCompaction compaction{GroupId{2}, snapshot(1, 1), Index{2}};
  CHECK(log.shared().compact_groups({&compaction, 1}));
  CHECK(log.shared().erase(std::vector<ReplicaId>{{GroupId{1}, NodeId{1}}}));

  CHECK(log.fill(2, 2, 50));
}

TEST_CASE("A write that is refused for lack of space marks no group as skipped",
          "[storage][wal][faults]") {
  SharedWal log;
  REQUIRE(log.shared().begin(new_replicas(1)));
  const std::vector<PersistBatch> batches = {
      Batch(GroupId{1}).append(1, 2, std::string(200'000, 'l')), Batch(GroupId{1}).append(1, 9)};
  log.memory().set_capacity(0);
  REQUIRE(log.shared().write_groups(batches).error() == Errc::out_of_space);

  log.memory().set_capacity(1 << 20);
  CHECK(log.shared().write_groups(batches).value() == GroupIds{GroupId{1}});

  CHECK(read_content(*log).at(GroupId{1}).entries.size() == 2);
}

TEST_CASE("A restart that reads back 10,000 groups reads at most 2.5 times what was written",
          "[storage][wal]") {
  MemoryDisk memory;
  testing::ReadCountingDisk reads(memory);
  storage::DiskCounters counters;
  const auto disk = storage::make_counting_disk(reads, counters);
  const auto open = [&] {
    return storage::open_wal_log(
               *disk,
               {.directory = "/log", .segment_bytes = 1 << 20},
               {.background = [](const auto& /*work*/) {}, .draw = [] { return 1U; }})
        .value();
  };
  auto log = open();
  const std::string payload(400, 'p');
  REQUIRE(dynamic_cast<SharedLog&>(*log).begin(new_replicas(kManyGroups, payload)));
  for (std::uint64_t index = 2; index <= 4; ++index)
    REQUIRE(log->write(entry_for_each(kManyGroups, index, payload)));
  log.reset();

  log = open();
  CHECK(read_content(*log).at(GroupId{kManyGroups}).entries.size() == 4);

  CHECK(2 * reads.read_bytes() <= 5 * counters.written_bytes);
}

TEST_CASE("Checkpoints that are larger than a segment do not dominate what a log writes",
          "[storage][wal]") {
  MemoryDisk memory;
  storage::DiskCounters counters;
  const auto disk = storage::make_counting_disk(memory, counters);
  const bool prepares = GENERATE(false, true);
  const auto background = [prepares](const auto& work) {
    if (prepares) work();
  };
  const auto log = storage::open_wal_log(*disk,
                                         {.directory = "/log", .segment_bytes = 64 << 10},
                                         {.background = background, .draw = [] { return 1U; }})
                       .value();
  REQUIRE(dynamic_cast<SharedLog&>(*log).begin(new_replicas(2000)));
  const std::uint64_t before = counters.written_bytes;

  const std::string payload(10'000, 'p');
  bool is_written = true;
  for (std::uint64_t index = 2; index < 302 && is_written; ++index)
    is_written = log->write(entry_for_each(1, index, payload)).has_value();

  CHECK(is_written);
  CHECK(counters.written_bytes - before < 450 * payload.size());
}

TEST_CASE("The index of groups knows the size of its checkpoint", "[storage][wal]") {
  storage::wal::GroupIndex index;
  const auto apply = [&](const PersistBatch& batch) {
    const storage::wal::Group* group = index.find(batch.group);
    std::map<GroupId, LoadedLog> logs;
    logs[batch.group] = group == nullptr ? storage::empty_log() : group->log;
    REQUIRE(storage::apply(logs[batch.group], batch));
    index.update(logs, {});
    CHECK(index.checkpoint_bytes() == index.checkpoint().size());
  };

  apply(Batch().append(1, 1).append(2, 2));
  apply(Batch().truncate(2));
  index.begin({GroupId{1}, NodeId{1}});
  apply(Batch(GroupId{1}).install(1, 300).append(2, 301));
  for (const std::uint64_t member : {2U, 2U, 1U}) {
    index.erase({GroupId{1}, NodeId{member}});
    apply(Batch().vote(3, member));
  }
  index.erase({GroupId{0}, NodeId{1}});
  apply(Batch(GroupId{2}).vote(1, 1));
}

TEST_CASE("A log agrees with a simple model after random calls and power losses",
          "[storage][wal][property]") {
  for (std::uint64_t seed = 1; seed <= 25; ++seed) {
    SharedWal log;
    testing::SharedCalls calls(seed, 1 + seed % 8, 8000);
    for (std::uint64_t step = 0; step < 100; ++step) {
      CAPTURE(seed, step);
      run_with_power_loss(log, calls, seed * 100 + step);
    }
  }
}

TEST_CASE("Groups share one copy of their founders only if those are equal", "[storage][wal]") {
  SharedWal log;
  std::vector<NewReplica> replicas;
  for (const std::uint64_t group : {1U, 2U, 3U})
    replicas.push_back({NodeId{1}, Batch(GroupId{group}).install(1, 1)});
  const MembershipPtr others = snapshot(1, 7).membership;
  replicas.back().first.snapshot = SnapshotMeta{{Term{1}, Index{1}}, others};
  const auto founders_of = [&log](std::uint64_t group) {
    return log->load(GroupId{group}).value().value_or(LoadedLog{}).snapshot.membership;
  };

  REQUIRE(log.shared().begin(replicas));

  CHECK(founders_of(1) == founders_of(2));
  CHECK(*founders_of(2) == *snapshot(1, 1).membership);
  CHECK(*founders_of(3) == *others);
}

}  // namespace raftkit::test
