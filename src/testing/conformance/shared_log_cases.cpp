// The contract of SharedLog, checked without faults.
#include <atomic>
#include <future>

#include "testing/conformance/shared_log_bench.hpp"

namespace raftkit::testing {

namespace {

using GroupIds = std::vector<GroupId>;
using ReplicaIds = std::vector<ReplicaId>;

Batch batch_of(std::uint64_t group) {
  return Batch(GroupId{group});
}

ReplicaId replica_of(std::uint64_t group, std::uint64_t member) {
  return {GroupId{group}, NodeId{member}};
}

void reopen_if_durable(LogStorageBench& bench) {
  if (bench.subject().is_durable) bench.open();
}

std::size_t entries_in(LogStorageBench& bench, std::uint64_t group) {
  return read_content(bench.store()).at(GroupId{group}).entries.size();
}

void expect_skipped(const Result<GroupIds>& skipped, const GroupIds& expected) {
  require(skipped.has_value(), "the call failed: ", skipped ? "" : skipped.error().message());
  require(*skipped == expected, "the log has skipped other groups than it should");
}

void expect_begin_refused(LogStorageBench& bench, const NewReplica& bad, Errc code) {
  const LogContent before = read_content(bench.store());
  const NewReplica good{NodeId{1}, batch_of(9).vote(1, 1)};
  const auto begun = shared_of(bench).begin(std::vector{good, bad});
  RAFTKIT_EXPECT(!begun && begun.error() == code);
  reopen_if_durable(bench);
  RAFTKIT_EXPECT(read_content(bench.store()) == before);
}

void catalog_names_replicas(LogStorageBench& bench) {
  RAFTKIT_EXPECT(write(bench.store(), batch_of(0).vote(1, 1)));
  const std::vector<NewReplica> replicas = {{NodeId{7}, batch_of(5).append(1, 1)},
                                            {NodeId{8}, batch_of(3)},
                                            {NodeId{9}, batch_of(4).install(1, 1)}};
  RAFTKIT_EXPECT(shared_of(bench).begin(replicas));
  RAFTKIT_EXPECT(shared_of(bench).erase(ReplicaIds{replica_of(4, 9), replica_of(2, 6)}));
  reopen_if_durable(bench);

  const LogCatalog catalog = shared_of(bench).catalog();
  RAFTKIT_EXPECT(catalog.stored ==
                 ReplicaIds{replica_of(0, 0), replica_of(3, 8), replica_of(5, 7)});
  RAFTKIT_EXPECT(catalog.erased == ReplicaIds{replica_of(2, 6), replica_of(4, 9)});
}

void begin_is_refused_as_a_whole(LogStorageBench& bench) {
  RAFTKIT_EXPECT(shared_of(bench).begin(new_replicas(2)));
  RAFTKIT_EXPECT(shared_of(bench).erase(ReplicaIds{replica_of(2, 1)}));

  expect_begin_refused(bench, {NodeId{5}, batch_of(1)}, Errc::already_exists);
  expect_begin_refused(bench, {NodeId{1}, batch_of(2)}, Errc::already_exists);
  expect_begin_refused(bench, {NodeId{2}, batch_of(9)}, Errc::already_exists);
  expect_begin_refused(bench, {NodeId{0}, batch_of(3)}, Errc::invalid_argument);
  expect_begin_refused(bench, {NodeId{1}, batch_of(3).append(1, 2)}, Errc::invalid_argument);
}

void erased_group_begins_again(LogStorageBench& bench) {
  const NewReplica old{NodeId{1}, batch_of(1).vote(9, 1, 5).append_range(9, 1, 8)};
  RAFTKIT_EXPECT(shared_of(bench).begin({&old, 1}));
  RAFTKIT_EXPECT(bench.store().compact(GroupId{1}, snapshot(9, 5), Index{4}));
  RAFTKIT_EXPECT(shared_of(bench).erase(ReplicaIds{replica_of(1, 1)}));
  const auto loaded = bench.store().load(GroupId{1});
  RAFTKIT_EXPECT(loaded && !*loaded);
  expect_skipped(shared_of(bench).write_groups(std::vector<PersistBatch>{batch_of(1).vote(10, 1)}),
                 {GroupId{1}});

  const NewReplica fresh{NodeId{2}, batch_of(1).append(1, 1, "new")};
  RAFTKIT_EXPECT(shared_of(bench).begin({&fresh, 1}));
  expect_skipped(shared_of(bench).write_groups(entry_for_each(1, 2)), {});
  RAFTKIT_EXPECT(shared_of(bench).erase(ReplicaIds{replica_of(1, 1)}));
  reopen_if_durable(bench);

  GroupContent expected;
  expected.member = NodeId{2};
  expected.entries = {entry(1, 1, "new"), entry(1, 2, "x")};
  expected.erased = {NodeId{1}};
  RAFTKIT_EXPECT(read_content(bench.store()) == LogContent{{GroupId{1}, expected}});
}

void bad_batch_affects_its_group(LogStorageBench& bench) {
  RAFTKIT_EXPECT(shared_of(bench).begin(new_replicas(2)));
  const std::vector<PersistBatch> batches = {batch_of(1).append(1, 2),
                                             batch_of(1).vote(5, 5).append(1, 3).append(1, 7),
                                             batch_of(2).append(1, 2),
                                             batch_of(1).append(1, 3),
                                             batch_of(2).append(1, 3)};
  expect_skipped(shared_of(bench).write_groups(batches), {GroupId{1}});

  const std::vector<PersistBatch> later = {batch_of(1).append(1, 3), batch_of(2).append(1, 4)};
  expect_skipped(shared_of(bench).write_groups(later), {GroupId{1}});
  // The messages of an empty batch depend on the batches before it.
  expect_skipped(shared_of(bench).write_groups(std::vector<PersistBatch>{batch_of(1)}),
                 {GroupId{1}});

  RAFTKIT_EXPECT(bench.store().load(GroupId{1}));
  expect_skipped(shared_of(bench).write_groups(entry_for_each(1, 3)), {});
  reopen_if_durable(bench);
  RAFTKIT_EXPECT(entries_in(bench, 1) == 3 && entries_in(bench, 2) == 4);
  RAFTKIT_EXPECT(read_content(bench.store()).at(GroupId{1}).hard_state.term == Term{1});
}

void bad_compaction_affects_its_group(LogStorageBench& bench) {
  RAFTKIT_EXPECT(shared_of(bench).begin(new_replicas(3)));
  const std::vector<LogCompaction> compactions = {{GroupId{1}, snapshot(1, 1), Index{2}},
                                                  {GroupId{2}, snapshot(1, 9), Index{2}},
                                                  {GroupId{3}, snapshot(1, 1), Index{2}},
                                                  {GroupId{4}, snapshot(1, 1), Index{2}}};

  expect_skipped(shared_of(bench).compact_groups(compactions), {GroupId{2}, GroupId{4}});

  reopen_if_durable(bench);
  RAFTKIT_EXPECT(entries_in(bench, 1) == 0 && entries_in(bench, 3) == 0);
  RAFTKIT_EXPECT(entries_in(bench, 2) == 1);
  RAFTKIT_EXPECT(read_content(bench.store()).size() == 3);
}

void random_calls_match_the_model(LogStorageBench& bench) {
  SharedCalls calls(1, 6, 3000);
  for (int step = 1; step <= 200; ++step) {
    const std::string when = "after call " + std::to_string(step);
    const auto done = calls.next().run(bench.store());
    require(done.has_value(), when, ": ", done ? "" : done.error().message());
    if (step % 20 == 0) reopen_if_durable(bench);
    require(read_content(bench.store(), when) == calls.content(), when, " the content is wrong");
  }
}

void load_runs_beside_writes(LogStorageBench& bench) {
  constexpr std::uint64_t writes = 50;
  RAFTKIT_EXPECT(shared_of(bench).begin(new_replicas(3)));
  std::atomic<bool> is_done = false;
  auto reader = std::async(std::launch::async, [&] {
    bool is_right = true;
    do {
      const auto loaded = bench.store().load(GroupId{3});
      const auto entries = read(bench.store(), 1, 1, 1, GroupId{3});
      is_right = loaded && *loaded && (*loaded)->last == Index{1} && entries &&
                 *entries == std::vector{entry(1, 1, "x")};
    } while (is_right && !is_done);
    return is_right;
  });
  bool is_written = true;
  for (std::uint64_t index = 2; index < writes && is_written; ++index) {
    const NewReplica passing{NodeId{index}, batch_of(4).append(1, 1)};
    is_written = shared_of(bench).write_groups(entry_for_each(2, index, std::string(2000, 'w'))) &&
                 shared_of(bench).begin({&passing, 1}) &&
                 shared_of(bench).erase(ReplicaIds{replica_of(4, index)});
  }
  is_done = true;
  RAFTKIT_EXPECT(reader.get());
  RAFTKIT_EXPECT(is_written);
}

}  // namespace

CaseDefinitions<LogStorageBench> shared_log_contract_cases() {
  return {
      {"a shared log lists its replicas and the erased ones", if_shared<catalog_names_replicas>},
      {"a shared log begins no replica if it must refuse one",
       if_shared<begin_is_refused_as_a_whole>},
      {"an erased group begins again with nothing of its old replica",
       if_shared<erased_group_begins_again>},
      {"a bad batch stops only its own group, until the group is loaded",
       if_shared<bad_batch_affects_its_group>},
      {"a bad compaction does not stop those of other groups",
       if_shared<bad_compaction_affects_its_group>},
      {"a shared log agrees with a simple model after random calls",
       if_shared<random_calls_match_the_model>},
      {"a group can be loaded and read while other groups are written",
       if_shared<load_runs_beside_writes>},
  };
}

}  // namespace raftkit::testing
