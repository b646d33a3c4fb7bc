// Commands do not wait for the store's background work, and that work still gets done.
#include <future>

#include <catch2/catch.hpp>

#include "busy_compactor.hpp"
#include "mvcc/compactor.hpp"
#include "mvcc/records.hpp"
#include "testing/conformance/snapshots.hpp"

namespace kvstore::test {

namespace {

/// Each step of a deletion moves one key. The keys are k0 to k9, and they have `lease`.
Machine with_ten_keys(std::int64_t lease = 0) {
  Machine machine;
  machine.set_step_bytes(1);
  machine.reopen();
  if (lease != 0) must(machine.grant(lease));
  for (int i = 0; i < 10; ++i)
    must(machine.put(put_of("k" + std::to_string(i), "old", lease)));
  return machine;
}

std::size_t unmoved_keys(const Machine& machine) {
  std::size_t count = 0;
  const auto view = machine.view();
  for (int i = 0; i < 10; ++i) {
    const std::string key = mvcc::current_key("k" + std::to_string(i));
    count += view->database().get(key, view->snapshot()).value().has_value() ? 1U : 0U;
  }
  return count;
}

/// Writes one key 30 times, 600 kB in all.
void write_thirty_versions(Machine& machine) {
  machine.set_write_buffer_bytes(mvcc::DatabaseOptions().write_buffer_bytes);
  machine.reopen();
  for (std::uint32_t i = 0; i < 30; ++i)
    must(machine.put("k", raftkit::test::noise(20'000, i)));
}

void compact_and_merge(Machine& machine, std::int64_t revision) {
  must(machine.compact(revision));
  machine.wait_until_compacted(revision);
  machine.wait_until_compacted(revision);  // and for the merge that follows
}

}  // namespace

TEST_CASE("A nested transaction carries out a deletion only at the keys that it may put",
          "[kvstore][delete][housekeeping]") {
  const std::int64_t lease = GENERATE(0, 7);
  Machine busy = with_ten_keys(lease);
  Machine idle = with_ten_keys(lease);
  const Command deletion =
      lease == 0 ? command_of(delete_of("k", "l")) : command_of(revoke_of(lease));
  const Command nested = command_of(Txn()
                                        .then(Txn().then(put_of("k3", "new")).request())
                                        .otherwise(put_of("k5", "never"))
                                        .request());
  idle.apply({deletion});
  idle.wait_until_compacted(0);
  const auto expected = idle.apply({nested}).back();
  {
    const BusyCompactor compactor(busy);

    CHECK(busy.apply({deletion, nested}).back() == expected);

    CHECK(unmoved_keys(busy) == 9);  // k5 is gone, and k3 is new
    CHECK(hash_of(busy) == hash_of(idle));
  }
  busy.wait_until_compacted(0);
  CHECK(hash_of(busy) == hash_of(idle));
  CHECK(records_of(*busy.view())['r'] == records_of(*idle.view())['r']);
}

TEST_CASE("While many deletions wait, a batch takes one step of the oldest and no more",
          "[kvstore][delete][housekeeping]") {
  Machine machine = with_ten_keys();
  const BusyCompactor compactor(machine);
  must(machine.erase("k", "l"));
  for (int i = 0; i < 16; ++i) {
    must(machine.put("x", "1"));
    must(machine.erase("x", "y"));
  }
  REQUIRE(unmoved_keys(machine) == 10);

  machine.apply({command_of(put_of("a", "1")), command_of(put_of("b", "1"))});
  CHECK(unmoved_keys(machine) == 9);

  for (int i = 0; i < 20; ++i)
    must(machine.put("a", "2"));
  CHECK(machine.view()->position().deletions.size() == 16);
}

TEST_CASE("A deletion that comes during a defragmentation is carried out before its next piece",
          "[kvstore][delete][housekeeping]") {
  raftkit::testing::MemoryDisk disk;
  REQUIRE(disk.create_directories("db"));
  const auto database = mvcc::Database::open(disk, "db", {}).value();
  leveldb::WriteBatch batch;
  batch.Put("k", "v");
  REQUIRE(database->write(batch, mvcc::Database::Durability::synced));
  int steps_left = 0;
  std::vector<int> left_at_pieces;
  mvcc::Compactor compactor(
      database,
      {.carry_out_deletions = [&]() -> raftkit::Result<bool> {
         return steps_left > 0 && --steps_left > 0;
       },
       .renew_view = [&] { steps_left = 3; },  // the last thing before the merge
       .rewrite = [&](std::string_view) { left_at_pieces.push_back(steps_left); },
       .commit = [](const auto&) { return raftkit::Errc::not_supported; },  // no values to move
       .position = [] { return mvcc::View::Position(); },
       .log = raftkit::null_log_sink(),
       .retry_after = {}});

  std::promise<void> done;
  compactor.defragment([&](const raftkit::Result<void>&) { done.set_value(); });
  done.get_future().get();
  compactor.stop();

  CHECK(left_at_pieces == std::vector{0, 0});
}

TEST_CASE("The size in use of a small store falls with a compaction",
          "[kvstore][compaction][housekeeping]") {
  Machine machine;
  write_thirty_versions(machine);
  const auto before = machine.view()->used_bytes();
  const std::int64_t newest = machine.view()->revision();  // without holding the view

  compact_and_merge(machine, newest - GENERATE(0, 4));

  CHECK(machine.view()->used_bytes() < before / 4);
}

TEST_CASE("The space of a deletion comes back though it is carried out after later writes",
          "[kvstore][compaction][housekeeping]") {
  Machine machine;
  machine.set_step_bytes(50'000);
  machine.reopen();
  for (std::uint32_t i = 0; i < 30; ++i)
    must(machine.put("k" + std::to_string(i), raftkit::test::noise(20'000, i)));
  const auto before = machine.view()->used_bytes();
  const std::int64_t deleted_at = machine.view()->revision() + 1;
  machine.apply({command_of(delete_of("k", "l")), command_of(put_of("later", "1"))});
  machine.wait_until_compacted(0);

  compact_and_merge(machine, deleted_at);

  CHECK(machine.view()->used_bytes() < before / 4);
}

TEST_CASE("A merge waits for a view that postpones it, and then frees what that view kept",
          "[kvstore][compaction][housekeeping]") {
  Machine machine;
  write_thirty_versions(machine);
  const auto before = machine.view()->used_bytes();
  auto view = machine.view();
  auto postponed = view->database().postpone_merges();
  compact_and_merge(machine, view->revision());
  std::promise<void> defragmented;
  (*machine).async_defragment([&](const raftkit::Result<void>&) { defragmented.set_value(); });
  machine.wait_until_compacted(view->revision());  // the thread has seen the request

  view.reset();
  postponed.reset();
  defragmented.get_future().get();

  CHECK(machine.view()->used_bytes() < before / 4);
}

}  // namespace kvstore::test
