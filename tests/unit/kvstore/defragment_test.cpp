// What defragmenting gives back.
#include <future>

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "testing/conformance/snapshots.hpp"

namespace kvstore::test {

namespace {

constexpr std::size_t kValueBytes = 10'000;

void defragment(Machine& machine) {
  std::promise<raftkit::Result<void>> done;
  (*machine).async_defragment(
      [&](const raftkit::Result<void>& outcome) { done.set_value(outcome); });
  must(done.get_future().get());
}

Machine filled_with(std::uint64_t keys) {
  Machine machine;
  machine.set_write_buffer_bytes(std::size_t{1} << 20);
  machine.reopen();
  for (std::uint64_t i = 0; i < keys; ++i)
    must(machine.put("k" + std::to_string(i), raftkit::test::noise(kValueBytes, i)));
  machine.drain();
  return machine;
}

void delete_and_compact(Machine& machine) {
  must(machine.erase("k", "l"));
  const std::int64_t revision = machine.view()->revision();
  must(machine.compact(revision));
  machine.wait_until_compacted(revision);
  machine.wait_until_compacted(revision);  // and for what follows
}

}  // namespace

TEST_CASE("Defragmenting gives back what an old view kept when it was removed",
          "[kvstore][defragment]") {
  constexpr std::uint64_t keys = 3000;
  Machine machine = filled_with(keys);
  auto old = machine.view();
  delete_and_compact(machine);
  CHECK(machine.view()->used_bytes() > keys * kValueBytes / 2);
  CHECK(old->count({"", std::nullopt}, old->revision()).value() == keys);

  old.reset();
  defragment(machine);

  CHECK(machine.view()->used_bytes() < keys * kValueBytes / 20);
  CHECK((*machine).sizes().file_bytes < keys * kValueBytes / 20);
}

TEST_CASE("Defragmenting gives back what is too little to be merged by itself",
          "[kvstore][defragment]") {
  constexpr std::uint64_t keys = 4;
  Machine machine = filled_with(keys);
  delete_and_compact(machine);
  CHECK(machine.view()->used_bytes() > keys * kValueBytes / 2);

  defragment(machine);

  CHECK(machine.view()->used_bytes() < keys * kValueBytes / 5);
}

TEST_CASE("Defragmenting changes nothing that can be read", "[kvstore][defragment]") {
  Machine machine = filled_with(300);
  must(machine.put("k7", "new"));
  must(machine.erase("k8"));
  const std::uint32_t before = hash_of(machine);

  defragment(machine);
  CHECK(hash_of(machine) == before);
  machine.reopen();
  CHECK(hash_of(machine) == before);
}

TEST_CASE("A client that defragments while the store closes is told", "[kvstore][defragment]") {
  Machine machine = filled_with(1);
  (*machine).stop_waiting();
  std::promise<raftkit::Result<void>> told;
  (*machine).async_defragment(
      [&](const raftkit::Result<void>& outcome) { told.set_value(outcome); });
  CHECK(told.get_future().get().error() == raftkit::Errc::stopped);
}

}  // namespace kvstore::test
