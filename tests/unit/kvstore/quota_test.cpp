// What counts against the quota follows from the log, wherever a member keeps its history.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "large_values.hpp"
#include "mvcc/history/quota_sums.hpp"
#include "random_requests.hpp"
#include "state_machine/validate.hpp"

namespace kvstore::test::quota_test {

namespace {

constexpr std::uint64_t kEmptyBytes = 4096;
constexpr std::uint64_t kMarkBytes = 30 << 10;  // the most that can end between two marks

std::uint64_t in_use(Machine& machine) {
  return (*machine).sizes().in_use_bytes;
}

/// Returns the count by its definition, for the history from `first` on.
std::uint64_t versions_bytes(const Machine& machine, std::int64_t first) {
  const auto view = machine.view();
  std::uint64_t bytes = 0;
  for (std::int64_t revision = first; revision <= view->revision(); ++revision) {
    must(view->scan({"", std::nullopt}, revision, [&](const mvcc::KeyValueView& version) {
      if (revision == first || version.info.mod_revision == revision)
        bytes += version.key.size() + version.value_size() + mvcc::QuotaSums::kRecordBytes;
      return true;
    }));
  }
  return bytes;
}

std::uint64_t exact_count(const Machine& machine) {
  const mvcc::View::Position now = machine.view()->position();
  return kEmptyBytes + versions_bytes(machine, std::max<std::int64_t>(now.compacted, 1)) +
         static_cast<std::uint64_t>(now.lease_count) * mvcc::QuotaSums::kRecordBytes;
}

std::vector<Command> some_writes(RandomRequests& random, std::int64_t revision) {
  std::vector<Command> batch;
  for (int count = 0; count < 8; ++count) {
    PutRequest put = random.put();
    if (!put.ignore_value()) put.set_value(std::string(random.below(1500), 'v'));
    const TxnRequest transaction = random.txn(revision);
    const DeleteRangeRequest deletion = random.erase();
    const auto lease = static_cast<std::int64_t>(1 + random.below(3));
    const std::uint64_t kind = random.below(40);
    if (kind < 20 && !validate(put)) batch.push_back(command_of(put));
    if (kind >= 20 && kind < 30 && !validate(transaction, 128))
      batch.push_back(command_of(transaction));
    if (kind >= 30 && kind < 33 && !validate(deletion)) batch.push_back(command_of(deletion));
    if (kind >= 33 && kind < 37) batch.push_back(command_of(grant_of(lease)));
    if (kind == 37) batch.push_back(command_of(revoke_of(lease)));
    if (kind == 38) batch.push_back(command_of(compaction_at(revision - 40)));
  }
  return batch;
}

void put_zeros(Machine& machine, int first_key, int keys) {
  for (int key = first_key; key < first_key + keys; ++key)
    must(machine.put(std::to_string(key), std::string(900, '0')));
}

/// Leaves the store as a release does that has no sums, and opens it with `quota_bytes`.
void upgrade(Machine& machine, std::uint64_t quota_bytes) {
  leveldb::WriteBatch batch;
  batch.Delete(mvcc::slice(mvcc::kQuotaKey));
  must(machine.view()->database().write(batch, mvcc::Database::Durability::synced));
  machine.set_quota_bytes(quota_bytes);
  machine.reopen();
}

/// Leaves the store as 0.7.0 does after it has extended the quota to `bytes`.
void store_extension(Machine& machine, std::uint64_t bytes) {
  const std::string sums =
      encode(machine.view()->position().sums).substr(0, 3 * mvcc::kNumberBytes);
  leveldb::WriteBatch batch;
  batch.Put(mvcc::slice(mvcc::kQuotaKey), sums + mvcc::encode_number(bytes));
  must(machine.view()->database().write(batch, mvcc::Database::Durability::synced));
}

void start_with(Machine& machine, std::uint64_t quota_bytes) {
  machine.set_quota_bytes(quota_bytes);
  machine.reopen();
}

}  // namespace

TEST_CASE("Members that have applied the same log count the same", "[kvstore][quota]") {
  RandomRequests random(Catch::rngSeed());
  Machine batched = machine_with_value_files();
  Machine in_tables;  // Its feature level allows no files.
  in_tables.set_step_bytes(1);
  in_tables.reopen();
  for (int round = 1; round <= 400; ++round) {
    const std::vector<Command> batch = some_writes(random, batched.view()->revision());
    batched.apply(batch);
    for (const Command& command : batch)
      in_tables.apply({command});
    if (round % 50 == 0) must(batched.restore(batched.capture(), batched.applied()));
    if (round % 70 == 0) must(defragment_now(batched));
    if (round % 90 == 0) batched.reopen();
    REQUIRE(in_use(batched) == in_use(in_tables));
    const mvcc::QuotaSums sums = batched.view()->position().sums;
    REQUIRE(sums.written_bytes - sums.ended_bytes == versions_bytes(batched, sums.revision));
    if (round % 20 == 0) REQUIRE(in_use(batched) - exact_count(batched) < kMarkBytes);
  }
  CHECK(batched.view()->compacted() > 100);
}

TEST_CASE("The sums of an older release's store are found by a scan", "[kvstore][quota]") {
  RandomRequests random(Catch::rngSeed());
  Machine machine = machine_with_value_files();
  Machine never_older = machine_with_value_files();
  machine.set_step_bytes(GENERATE(1U, 1U << 20));
  for (int round = 1; round <= 300; ++round) {
    const std::vector<Command> batch = some_writes(random, machine.view()->revision());
    machine.apply(batch);
    never_older.apply(batch);
    if (round % 30 != 0 || round > 250) continue;
    upgrade(machine, std::uint64_t{1} << 30);
    REQUIRE(in_use(machine) == exact_count(machine));
  }
  compact_all(machine);
  compact_all(never_older);
  CHECK(in_use(machine) == in_use(never_older));
}

TEST_CASE("An empty store has a size, and a compaction frees the history at once",
          "[kvstore][quota]") {
  Machine machine;
  CHECK(in_use(machine) == kEmptyBytes);
  put_zeros(machine, 0, 500);
  must(machine.erase("0", ":"));
  CHECK(in_use(machine) > 450'000);

  must(machine.compact(machine.view()->revision()));

  CHECK(in_use(machine) == kEmptyBytes);
}

TEST_CASE("After an upgrade, every start is refused until the quota covers the store",
          "[kvstore][quota]") {
  Machine machine = machine_with_value_files();
  put_zeros(machine, 0, 1000);
  const std::uint64_t bytes = in_use(machine);
  const auto names_the_value = Catch::Contains("counts " + std::to_string(bytes) +
                                               " bytes: set --quota-backend-bytes=2097152 ");

  CHECK_THROWS_WITH(upgrade(machine, 500'000), names_the_value);
  CHECK_THROWS_WITH(machine.reopen(), names_the_value);
  CHECK_THROWS_WITH(machine.lose_power(Catch::rngSeed(), raftkit::testing::Survivors::none),
                    names_the_value);
  CHECK_THROWS_WITH(start_with(machine, bytes - 1), names_the_value);

  start_with(machine, bytes);
  CHECK(in_use(machine) == bytes);
}

TEST_CASE("Every start is refused until the quota covers the extension of 0.7.0",
          "[kvstore][quota]") {
  Machine machine = machine_with_value_files();
  put_zeros(machine, 0, 10);
  store_extension(machine, 7'000'000);

  for (const std::uint64_t quota : {500'000U, 500'000U, 6'999'999U})
    CHECK_THROWS_WITH(start_with(machine, quota),
                      Catch::Contains("set --quota-backend-bytes=7000000 "));

  start_with(machine, 7'000'000);
  CHECK(in_use(machine) == exact_count(machine));
}

TEST_CASE("A store that has started once starts with any quota", "[kvstore][quota]") {
  Machine machine = machine_with_value_files();
  put_zeros(machine, 0, 100);
  if (GENERATE(false, true)) {
    upgrade(machine, 7'000'000);
  } else {
    store_extension(machine, 7'000'000);
    start_with(machine, 7'000'000);
  }

  start_with(machine, 1000);

  CHECK(in_use(machine) == exact_count(machine));
}

TEST_CASE("A snapshot with an extension is installed, and refuses no later start",
          "[kvstore][quota]") {
  Machine sender = machine_with_value_files();
  put_zeros(sender, 0, 100);
  store_extension(sender, 7'000'000);
  must(defragment_now(sender));  // It renews the view, which the snapshot shows.
  const auto snapshot = sender.capture();
  REQUIRE(snapshot.find(mvcc::encode_number(7'000'000)) != std::string::npos);
  Machine receiver;
  start_with(receiver, 1000);

  must(receiver.restore(snapshot, sender.applied()));
  receiver.reopen();

  CHECK(in_use(receiver) == in_use(sender));
}

}  // namespace kvstore::test::quota_test
