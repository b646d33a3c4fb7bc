// The garbage collection of value files.
#include <algorithm>
#include <cstdint>
#include <random>
#include <stdexcept>
#include <string>

#include <catch2/catch.hpp>

#include "large_values.hpp"
#include "mvcc/key_counts.hpp"

namespace kvstore::test::value_collector_test {
namespace {

using raftkit::testing::Survivors;

std::string key_of(int number) {
  return "k" + std::to_string(number);
}

/// Leaves 32 keys with large values in four files, and overwrites three quarters of them.
void fill_sparse_files(Machine& machine) {
  for (int i = 0; i < 32; ++i)
    must(machine.put(key_of(i), large_value(i)));
  for (int i = 0; i < 32; ++i) {
    if (i % 4 != 0) must(machine.put(key_of(i), "small"));
  }
}

bool has_values_of_sparse_files(const Machine& machine) {
  for (int i = 0; i < 32; ++i) {
    if (value_at(machine, key_of(i)) != (i % 4 == 0 ? large_value(i) : "small")) return false;
  }
  return true;
}

/// Cuts the power after `changes` changes of the disk that follow `command`, and restarts. Returns
/// whether the work that the command started had ended before.
bool cut_power_during(Machine& machine,
                      const Command& command,
                      std::uint64_t changes,
                      Survivors survivors) {
  machine.disk().fail_after(changes);
  try {
    machine.apply({command});
    (void)defragment_now(machine);
  } catch (const std::runtime_error&) {
    // The member would stop here.
  }
  const bool has_ended = machine.disk().sync_directory("store").has_value();
  machine.lose_power(changes, survivors);
  return has_ended;
}

TEST_CASE("A compaction deletes the files that only history referred to", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  for (int i = 0; i <= 40; ++i)
    must(machine.put("k", large_value(i)));
  const auto in_use = machine.view()->used_bytes();
  auto reader = machine.view();

  compact_all(machine);

  CHECK(machine.view()->used_bytes() + 35 * kLargeValueBytes < in_use);
  CHECK(evaluate(*reader, range_of("k", "", 2)).value().kvs(0).value() == large_value(0));
  reader.reset();
  CHECK(value_file_bytes(machine) == kLargeValueBytes);
  CHECK(value_at(machine, "k") == large_value(40));
}

TEST_CASE("Under overwrites the files stay below twice the retained bytes", "[kvstore][values]") {
  constexpr int keys = 200;
  Machine machine = machine_with_value_files();
  for (int i = 0; i < keys; ++i)
    must(machine.put(key_of(i), large_value(i)));
  std::minstd_rand random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must repeat
  std::uint64_t largest = 0;

  for (int i = 1; i <= 2000; ++i) {
    must(machine.put(key_of(static_cast<int>(random() % keys)), large_value(i)));
    if (i % 10 != 0) continue;
    compact_all(machine);
    largest = std::max(largest, value_file_bytes(machine));
  }

  CHECK(largest <= std::uint64_t{2} * keys * kLargeValueBytes);
}

TEST_CASE("A value that lives on is moved once, and not by every collection", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  const auto place_of_first = [&] {
    return machine.view()->get(key_of(0), machine.view()->revision()).value().value().ref;
  };
  fill_sparse_files(machine);
  const auto written = place_of_first();
  compact_all(machine);
  const auto moved = place_of_first();
  CHECK(moved != written);

  for (int i = 1; i <= 200; ++i) {
    must(machine.put("hot", large_value(i)));
    if (i % 20 == 0) compact_all(machine);
  }

  CHECK(place_of_first() == moved);
  CHECK(value_file_bytes(machine) < 40 * kLargeValueBytes);
}

TEST_CASE("A put after a collection does not use the cached place of a value",
          "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  fill_sparse_files(machine);
  const std::int64_t revision = machine.view()->revision();
  mvcc::KeyValue read = machine.view()->get(key_of(0), revision).value().value();
  must(load_value(machine.view()->values(), read));
  compact_all(machine);
  (*machine).key_cache().remember(read.view(), revision);

  must(machine.put(key_of(0), "next"));

  CHECK(value_at(machine, key_of(0), revision) == large_value(0));
}

TEST_CASE("Defragmentation leaves no garbage in value files", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  for (int i = 0; i < 17; ++i)
    must(machine.put(key_of(i % 16), large_value(i)));
  compact_all(machine);
  CHECK(value_file_bytes(machine) == 17 * kLargeValueBytes);

  REQUIRE(defragment_now(machine));

  CHECK(value_file_bytes(machine) == 16 * kLargeValueBytes);
}

TEST_CASE("A restart finds the garbage that an earlier run left", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  must(machine.put("k", large_value(1)));
  must(machine.disk().open_writable("store/db-1/000009.val",
                                    raftkit::storage::Disk::Open::create_new));
  machine.disk().set_content("store/db-1/000009.val", large_value(2));

  machine.reopen();
  wait_until_idle(machine);

  CHECK(value_file_bytes(machine) == kLargeValueBytes);
  CHECK(machine.view()->database().values().live_bytes() == kLargeValueBytes);
}

TEST_CASE("A damaged value keeps its own file, and no other", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  fill_sparse_files(machine);
  const std::string damaged = value_files_of(machine).front();
  machine.disk().set_content(damaged, "X" + machine.disk().content(damaged).substr(1));
  must(machine.compact(machine.view()->revision()));

  CHECK(defragment_now(machine).error() == raftkit::Errc::corrupt_data);

  CHECK(value_files_of(machine).size() == 2);
  CHECK(machine.read(range_of(key_of(0))).error() == raftkit::Errc::corrupt_data);
  CHECK(value_at(machine, key_of(4)) == large_value(4));
}

TEST_CASE("A store with a missing value file never gets an older format", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  fill_sparse_files(machine);
  (void)machine.sync();
  must(machine.disk().remove_file(value_files_of(machine).front()));
  machine.reopen();
  wait_until_idle(machine);

  prepare_rollback(machine);

  CHECK(value_files_of(machine).empty());
  CHECK(machine.view()->position().format == mvcc::kFormatWithValueFiles);

  must(machine.erase(key_of(0), "l"));
  compact_all(machine);

  CHECK(machine.view()->position().format == mvcc::kFormat);
}

TEST_CASE("A conversion waits for disk space, and the store stays writable", "[kvstore][values]") {
  Machine machine;
  machine.set_value_options({.file_bytes = std::uint64_t{1} << 20});
  machine.reopen();
  must(machine.put("k", large_value(1)));
  machine.disk().set_capacity(std::uint64_t{8} << 20);

  allow_value_files(machine);

  CHECK(value_files_of(machine).empty());
  must(machine.put("other", "small"));
  machine.disk().set_capacity(std::uint64_t{32} << 20);
  compact_all(machine);
  CHECK(value_file_bytes(machine) == kLargeValueBytes);
}

TEST_CASE("A conversion does not let a store grow into its quota", "[kvstore][values]") {
  Machine machine;
  machine.set_value_options({.convert_below_bytes = 1});
  machine.reopen();
  must(machine.put("k", large_value(1)));

  allow_value_files(machine);

  CHECK(value_files_of(machine).empty());
}

TEST_CASE("The values of a refused transaction are collected", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  for (int i = 0; i < 100; ++i)
    must(machine.put(key_of(i), std::string(std::size_t{1} << 14, 'v')));
  const std::uint64_t before = value_file_bytes(machine);
  // Each range returns all keys, which together exceeds the limit of a response.
  Command command;
  command.set_limits(number_of(kNewestLevel));
  *command.mutable_txn()->add_success()->mutable_request_put() =
      put_of("z", std::string(before, 'z'));
  for (int i = 0; i < 50; ++i)
    *command.mutable_txn()->add_success()->mutable_request_range() = everything();

  REQUIRE(is_refusal(machine.apply({command}).front()));
  wait_until_idle(machine);

  CHECK(value_file_bytes(machine) < 2 * before);
}

TEST_CASE("A collection stores nothing of a command that has failed", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  must(machine.put("bad", large_value(1)));
  machine.disk().set_content(value_files_of(machine).front(), "");
  const std::string counts_key = mvcc::tally_key("");
  const auto counts = machine.view()->database().get(counts_key, nullptr).value();
  PutRequest failing = put_of("bad");
  failing.set_ignore_value(true);
  CHECK_THROWS(machine.apply({command_of(put_of("new")), command_of(failing)}));

  CHECK_FALSE(defragment_now(machine));

  CHECK(machine.view()->database().get(counts_key, nullptr).value() == counts);
}

TEST_CASE("A power cut at any step of a collection or a rollback loses no value",
          "[kvstore][values][power_loss]") {
  const auto survivors = GENERATE(Survivors::none, Survivors::newest, Survivors::any);
  const bool is_rollback = GENERATE(false, true);
  bool has_ended = false;
  for (std::uint64_t changes = 0; !has_ended; ++changes) {
    INFO("after " << changes << " changes");
    Machine machine = machine_with_value_files();
    fill_sparse_files(machine);
    (void)machine.sync();
    const std::int64_t revision = machine.view()->revision();
    const Command command =
        is_rollback
            ? command_of(level_change(FeatureLevelChange::HOLD, number_of(kPreviousReleaseLevel)))
            : command_of(compaction_at(revision));

    has_ended = cut_power_during(machine, command, changes, survivors);

    REQUIRE(has_values_of_sparse_files(machine));
    // The hash reads every value that the history has.
    REQUIRE(mvcc::HistoryHash(machine.view(), revision).step(kMaxResponseBytes));
    wait_until_idle(machine);
    const auto position = machine.view()->position();
    REQUIRE((position.allows_value_files() || position.format == mvcc::kFormat));
  }
}

TEST_CASE("A power cut at any step of a conversion loses no value",
          "[kvstore][values][power_loss]") {
  const auto survivors = GENERATE(Survivors::none, Survivors::newest, Survivors::any);
  const Command raise =
      command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel)));
  bool has_ended = false;
  for (std::uint64_t changes = 0; !has_ended; ++changes) {
    INFO("after " << changes << " changes");
    Machine machine;
    machine.set_value_options(kSmallValueFiles);
    machine.reopen();
    fill_sparse_files(machine);
    (void)machine.sync();
    const auto hash = hash_of(machine);

    has_ended = cut_power_during(machine, raise, changes, survivors);

    REQUIRE(hash_of(machine) == hash);
  }
}

TEST_CASE("No record survives a power cut without its value", "[kvstore][values][power_loss]") {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    Machine machine = machine_with_value_files();
    for (int i = 0; i < 20; ++i) {
      must(machine.put(key_of(i), large_value(i)));
      if (i % 3 == 0) machine.drain();
    }

    machine.lose_power(seed, seed % 2 == 0 ? Survivors::any : Survivors::newest);

    for (int i = 0; i + 1 < machine.view()->revision(); ++i)
      REQUIRE(value_at(machine, key_of(i)) == large_value(i));
  }
}

}  // namespace
}  // namespace kvstore::test::value_collector_test
