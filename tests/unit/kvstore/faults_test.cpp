// One operation on a file or directory fails, and then all is well again: what the store said is
// true, and what it answered is whole.
#include <catch2/catch.hpp>

#include "faulty_machine.hpp"
#include "mvcc/records.hpp"

namespace kvstore::test {

namespace {

using raftkit::testing::DiskOperation;

constexpr int kBatches = 30;

constexpr std::size_t kSmallValue = 1000;
constexpr std::size_t kLargeValue = 100'000;  // tables are not kept in memory from when they open

Command put_number(int number, std::size_t value_bytes) {
  return command_of(put_of("k" + std::to_string(100 + number), raftkit::test::noise(value_bytes)));
}

/// Puts and syncs in turn until `is_over`. Returns up to where the store said that it is durable.
template <class IsOver>
std::uint64_t fill(FaultyMachine& machine,
                   const IsOver& is_over,
                   std::size_t value_bytes = kSmallValue) {
  std::uint64_t durable = 0;
  try {
    for (int i = 0; i < kBatches && !is_over(); ++i) {
      machine.apply(put_number(i, value_bytes));
      const auto synced = machine.sync();
      if (!synced) break;
      durable = *synced;
    }
  } catch (const std::runtime_error&) {  // the store has failed: the node stops
  }
  return durable;
}

void open_and_fill(FaultyMachine& machine, std::size_t value_bytes = kSmallValue) {
  const auto never = [] { return false; };
  REQUIRE(machine.open());
  REQUIRE(fill(machine, never, value_bytes) == kBatches);
}

/// All that was durable, and at most the one put that was under way.
void check_opens_with(FaultyMachine& machine, std::uint64_t durable) {
  const auto opened = machine.open();
  CAPTURE(opened ? std::string() : opened.error().message());
  REQUIRE(opened);
  const std::uint64_t applied = machine.applied();
  CHECK(applied >= durable);
  CHECK(applied <= durable + 1);
  CHECK(machine.read(range_of("k", "l"))->count() == static_cast<std::int64_t>(applied));
}

constexpr std::uint64_t kRestoredIndex = 60;

raftkit::Result<void> restore(FaultyMachine& machine, const std::string& stream) {
  auto sink = (*machine).restore(meta_at(kRestoredIndex));
  if (!sink) return std::move(sink).error();
  auto written = (*sink)->write(std::as_bytes(std::span(stream)));
  return written ? (*sink)->commit() : written;
}

/// The key "old" at index 1, or the snapshot with the key "new"; after a restore that succeeded
/// only the snapshot.
void check_opens_with_old_or_new(FaultyMachine& machine, bool is_restored) {
  REQUIRE(machine.open());
  const bool is_new = machine.applied() == kRestoredIndex;
  const bool is_old = !is_restored && machine.applied() == 1;
  CHECK((is_new || is_old));
  const std::int64_t new_keys = is_new ? 1 : 0;
  CHECK(machine.read(range_of("new"))->count() == new_keys);
  CHECK(machine.read(range_of("old"))->count() == 1 - new_keys);
}

}  // namespace

TEST_CASE("What a store calls durable after an operation that failed once is durable",
          "[kvstore][faults]") {
  const auto operation = GENERATE(DiskOperation::open,
                                  DiskOperation::write,
                                  DiskOperation::sync,
                                  DiskOperation::sync_directory,
                                  DiskOperation::rename,
                                  DiskOperation::remove,
                                  DiskOperation::make_directory,
                                  DiskOperation::read);
  const std::size_t stage_bytes = GENERATE(0U, 4096U);
  for (std::uint64_t nth = 1;; ++nth) {
    FaultyMachine machine;
    machine.set_stage_bytes(stage_bytes);
    machine.disk().set({.operation = operation, .nth = nth});
    const auto has_failed = [&] { return machine.disk().matched() >= nth; };
    const std::uint64_t durable = machine.open() ? fill(machine, has_failed) : 0;
    const bool is_over = !has_failed();
    machine.lose_power();

    CAPTURE(static_cast<int>(operation), nth, durable);
    check_opens_with(machine, durable);
    if (is_over) break;
  }
}

namespace {

/// Returns whether there were so many operations.
bool open_while_one_fails(DiskOperation operation, std::uint64_t nth) {
  FaultyMachine machine;
  open_and_fill(machine);
  machine.disk().set({.operation = operation, .nth = nth});
  const bool is_open = machine.open().has_value();
  const bool has_failed = machine.disk().matched() >= nth;
  machine.disk().heal();

  CAPTURE(static_cast<int>(operation), nth, is_open);
  if (is_open) CHECK(machine.applied() == kBatches);
  REQUIRE(machine.open());
  CHECK(machine.applied() == kBatches);
  CHECK(machine.read(range_of("k", "l"))->count() == kBatches);
  return has_failed;
}

}  // namespace

TEST_CASE("Opening a store while one operation fails takes nothing away", "[kvstore][faults]") {
  const auto operation =
      GENERATE(DiskOperation::change, DiskOperation::make_directory, DiskOperation::read);
  std::uint64_t nth = 1;
  while (open_while_one_fails(operation, nth))
    ++nth;
  CHECK(nth > 1);
}

namespace {

/// Each read of the disk fails once. Returns how many there were.
std::uint64_t read_while_each_fails(FaultyMachine& machine, const RangeRequest& request) {
  for (std::uint64_t nth = 1;; ++nth) {
    REQUIRE(machine.open());  // nothing is cached
    machine.disk().set({.operation = DiskOperation::read, .nth = nth});
    const auto found = machine.read(request);
    const bool is_over = machine.disk().matched() < nth;
    machine.disk().heal();

    CAPTURE(nth);
    if (found) CHECK(found->count() == kBatches);
    if (is_over) return nth - 1;
  }
}

}  // namespace

TEST_CASE("A read amid which the disk fails once is whole, or an error", "[kvstore][faults]") {
  FaultyMachine machine;
  open_and_fill(machine, kLargeValue);
  RangeRequest request = range_of("k", "l");
  CHECK(read_while_each_fails(machine, request) > 3);

  // What is deleted now is read from the history.
  request.set_revision((*machine).revision());
  for (int number = 0; number < kBatches; ++number)
    machine.apply(command_of(delete_of(put_number(number, 0).put().key())));
  CHECK(read_while_each_fails(machine, request) > 3);
  request.set_count_only(true);
  CHECK(read_while_each_fails(machine, request) > 0);
}

TEST_CASE("A hash amid which the disk fails once is of everything, or an error",
          "[kvstore][faults]") {
  constexpr std::size_t step_bytes = std::size_t{1} << 20;
  FaultyMachine machine;
  open_and_fill(machine, kLargeValue);
  const std::int64_t revision = (*machine).revision();
  const std::uint32_t whole = hash_of((*machine).view(), revision);
  std::uint64_t nth = 0;
  for (bool is_over = false; !is_over;) {
    REQUIRE(machine.open());  // nothing is cached
    machine.disk().set({.operation = DiskOperation::read, .nth = ++nth});
    mvcc::HistoryHash hash((*machine).view(), revision);
    raftkit::Result<bool> more = true;
    while (more && *more)
      more = hash.step(step_bytes);
    is_over = machine.disk().matched() < nth;
    machine.disk().heal();
    CHECK((!more || hash.value() == whole));
  }
  CHECK(nth > 4);
}

TEST_CASE("A deletion amid which the disk fails once takes all of its range, or stops the node",
          "[kvstore][faults]") {
  const std::size_t value_bytes = GENERATE(kSmallValue, kLargeValue);  // at once, and by and by
  for (std::uint64_t nth = 1;; ++nth) {
    FaultyMachine machine;
    open_and_fill(machine, value_bytes);
    REQUIRE(machine.open());
    machine.disk().set({.operation = DiskOperation::read, .nth = nth});
    const bool is_applied = try_apply(machine, command_of(delete_of("k", "l")));
    const bool is_over = machine.disk().matched() < nth;
    machine.disk().heal();
    REQUIRE(machine.open());

    CAPTURE(nth, is_applied);
    const int left = is_applied ? 0 : kBatches;
    CHECK(machine.read(range_of("k", "l"))->count() == left);
    if (is_over) break;
  }
}

namespace {

/// Returns whether there were so many reads.
bool end_lease_while_one_fails(std::uint64_t nth) {
  constexpr int count = 10;
  constexpr std::size_t key_bytes =
      40'000;  // what is noted of a lease has its keys: see kLargeValue
  FaultyMachine machine;
  REQUIRE(machine.open());
  machine.apply(command_of(grant_of(1)));
  for (int i = 0; i < count; ++i)
    machine.apply(command_of(put_of(std::to_string(i) + raftkit::test::noise(key_bytes), "", 1)));
  machine.merge_tables();
  REQUIRE(machine.open());
  machine.disk().set({.operation = DiskOperation::read, .nth = nth});
  const bool is_applied = try_apply(machine, command_of(revoke_of(1)));
  const bool has_failed = machine.disk().matched() >= nth;
  machine.disk().heal();
  REQUIRE(machine.open());

  CAPTURE(nth, is_applied);
  CHECK(machine.read(everything())->count() == (is_applied ? 0 : count));
  return has_failed;
}

}  // namespace

TEST_CASE("The end of a lease amid which the disk fails once takes all keys, or stops the node",
          "[kvstore][faults][lease]") {
  std::uint64_t nth = 1;
  while (end_lease_while_one_fails(nth))
    ++nth;
  CHECK(nth > 4);
}

namespace {

/// Returns whether there were so many reads.
bool compact_while_one_fails(std::uint64_t nth) {
  constexpr int changes = 10;
  constexpr std::size_t key_bytes = 40'000;  // the list of changes has them, too: see kLargeValue
  FaultyMachine machine;
  REQUIRE(machine.open());
  for (int i = 0; i < changes; ++i)
    machine.apply(command_of(put_of(std::to_string(i) + raftkit::test::noise(key_bytes), "")));
  machine.merge_tables();
  REQUIRE(machine.open());
  machine.disk().set({.operation = DiskOperation::read, .nth = nth});
  const std::int64_t newest = changes + 1;
  const bool is_done = try_apply(machine, command_of(compaction_at(newest))) &&
                       wait_for_compaction(*machine, newest);
  const bool has_failed = machine.disk().matched() >= nth;
  machine.disk().heal();
  REQUIRE(machine.open());

  CAPTURE(nth);
  if (is_done) CHECK(records_of(*(*machine).view())[mvcc::kChangeTable] == 1);
  return has_failed;
}

}  // namespace

TEST_CASE("A compaction amid which the disk fails once is not over before all history is gone",
          "[kvstore][faults][compaction]") {
  std::uint64_t nth = 1;
  while (compact_while_one_fails(nth))
    ++nth;
  CHECK(nth > 4);
}

TEST_CASE("A compaction whose stage the disk refuses is an error",
          "[kvstore][faults][compaction]") {
  FaultyMachine machine;
  machine.set_stage_bytes(4096);
  REQUIRE(machine.open());
  machine.apply(command_of(put_of("k", "old")));
  machine.apply(command_of(put_of("k", "new")));
  machine.disk().set({.operation = DiskOperation::write, .lasts = true});

  const bool is_done =
      try_apply(machine, command_of(compaction_at(3))) && wait_for_compaction(*machine, 3);

  CHECK_FALSE(is_done);
}

TEST_CASE("A restore amid which one operation fails leaves what was there, or all that came",
          "[kvstore][faults]") {
  Machine from;
  must(from.put("new", "1"));
  const std::string stream = from.capture();
  const auto operation =
      GENERATE(DiskOperation::change, DiskOperation::make_directory, DiskOperation::read);
  for (std::uint64_t nth = 1;; ++nth) {
    FaultyMachine machine;
    REQUIRE(machine.open());
    machine.apply(command_of(put_of("old", "1")));
    REQUIRE(machine.sync());
    machine.disk().set({.operation = operation, .nth = nth});
    const bool is_restored = restore(machine, stream).has_value();
    const bool is_over = machine.disk().matched() < nth;
    machine.lose_power();

    CAPTURE(static_cast<int>(operation), nth);
    check_opens_with_old_or_new(machine, is_restored);
    if (is_over) break;
  }
}

}  // namespace kvstore::test
