// A read costs in proportion to its answer. The tests count the records and blocks that it passes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "large_values.hpp"

namespace kvstore::test::read_costs_test {

namespace {

constexpr std::size_t kKeys = 2000;

std::string key_of(std::size_t number) {
  return "key" + std::to_string(100'000 + number);
}

/// Writes each key `rounds` times, in transactions of `width` puts.
void rewrite(Machine& machine, int rounds, std::size_t width) {
  for (int round = 0; round < rounds; ++round) {
    std::vector<Command> batch;
    for (std::size_t first = 0; first < kKeys; first += width) {
      Txn puts;
      for (std::size_t key = first; key < first + width; ++key)
        puts.then(put_of(key_of(key * 7919 % kKeys), std::string(100, 'v')));
      batch.push_back(command_of(puts.request()));
    }
    machine.apply(batch);
  }
}

/// Returns the steps of all passes, if each has `room` bytes.
std::size_t steps_of(const Machine& machine, const RangeRequest& request, std::size_t room) {
  TightMeter first(room);
  StreamedMessage message = KvResponses(*machine.view(), first, {}).of(request).value();
  std::size_t steps = first.visits;
  while (!message.is_taken()) {
    if (message.take()) continue;
    TightMeter later(room);
    must(message.read_more(*machine.view(), later));
    steps += later.visits;
  }
  return steps;
}

}  // namespace

TEST_CASE("An old list takes a few steps for each key, however many versions lie between",
          "[kvstore][costs]") {
  const std::size_t width = GENERATE(1U, 100U);
  Machine machine = machine_with_value_files();
  rewrite(machine, 1, width);
  const std::int64_t old = machine.view()->revision();
  rewrite(machine, 12, width);
  RangeRequest count = everything(old);
  count.set_count_only(true);

  CHECK(steps_of(machine, everything(old), kNoLimit) < 3 * kKeys);
  CHECK(steps_of(machine, count, kNoLimit) < 4 * kKeys);
  CHECK(steps_of(machine, range_of(key_of(500), key_of(510), old), kNoLimit) < 250);
}

TEST_CASE("The pieces of a list together cost what the whole list does", "[kvstore][costs]") {
  Machine machine = machine_with_value_files();
  rewrite(machine, 18, 100);  // Each key has a record among the superseded versions.
  const std::int64_t old = machine.view()->revision();
  must(machine.put("unrelated", "v"));

  CHECK(steps_of(machine, everything(old), 1000) < 3 * kKeys);
}

TEST_CASE("A page of an old list does not depend on the keys behind it", "[kvstore][costs]") {
  Machine machine = machine_with_value_files();
  rewrite(machine, 18, 100);
  RangeRequest page = everything(machine.view()->revision());
  page.set_limit(10);
  must(machine.put("unrelated", "v"));

  CHECK(steps_of(machine, page, kNoLimit) < kKeys / 2);
}

TEST_CASE("The pages of an old list together cost a few times what the whole list does",
          "[kvstore][costs]") {
  constexpr std::size_t limit = 100;
  Machine machine = machine_with_value_files();
  rewrite(machine, 1, 1);
  RangeRequest page = everything(machine.view()->revision());
  page.set_limit(limit);
  rewrite(machine, 1, 1);
  must(machine.erase(key_of(700), key_of(900)));
  wait_until_idle(machine);

  std::size_t steps = 0;
  for (std::size_t first = 0; first < kKeys; first += limit) {
    page.set_key(key_of(first));
    steps += steps_of(machine, page, kNoLimit);
    CHECK(machine.read(page).value().count() == static_cast<std::int64_t>(kKeys - first));
  }

  CHECK(steps < 10 * kKeys);
}

}  // namespace kvstore::test::read_costs_test
