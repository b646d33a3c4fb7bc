#include "mvcc/key_cache.hpp"

#include <catch2/catch.hpp>

#include "machine.hpp"

namespace kvstore::test::key_cache_test {

namespace {

using mvcc::KeyCache;

std::string in_memory(Machine& machine, const std::string& key) {
  const auto found = (*machine).key_cache().find(key, (*machine).revision());
  return found ? found->value : "unknown";
}

}  // namespace

TEST_CASE("The key that was not used for the longest time leaves memory first", "[kvstore]") {
  const std::string value(1000, 'v');
  KeyCache key_cache(2500);
  for (std::int64_t revision = 1; revision <= 3; ++revision) {
    key_cache.reset(revision);
    for (const char* key : {"a", "b"})
      key_cache.remember({key, {}, value}, revision);
    CHECK(key_cache.find("a", revision));

    key_cache.remember({"c", {}, value}, revision);

    CHECK(key_cache.find("a", revision));
    CHECK_FALSE(key_cache.find("b", revision));
  }
}

TEST_CASE("A value in memory counts with the size that it has now", "[kvstore]") {
  KeyCache key_cache(5000);
  key_cache.remember({"a", {}, "small"}, 0);
  key_cache.remember({"b", {}, std::string(4000, 'v')}, 0);
  key_cache.remember({"b", {}, "small"}, 0);
  key_cache.remember({"c", {}, std::string(3000, 'v')}, 0);
  for (const char* key : {"a", "b", "c"})
    CHECK(key_cache.find(key, 0));

  key_cache.remember({"b", {}, std::string(4000, 'v')}, 0);

  CHECK_FALSE((key_cache.find("b", 0) && key_cache.find("c", 0)));
}

TEST_CASE("A reader that a put has overtaken leaves no old value in memory", "[kvstore]") {
  Machine machine;
  must(machine.put("k", "old"));
  const std::int64_t read_at = (*machine).revision();
  must(machine.put("k", "new"));

  (*machine).key_cache().remember({"k", {}, "old"}, read_at);

  CHECK(in_memory(machine, "k") == "new");
  CHECK_FALSE((*machine).key_cache().find("k", read_at));
}

TEST_CASE("However a version ends, it leaves memory", "[kvstore]") {
  Machine machine;
  machine.set_step_bytes(GENERATE(1U, 1U << 20));  // deleted by and by, or at once
  machine.reopen();
  const std::string empty = machine.capture();
  must(machine.grant(7));
  must(machine.put(put_of("k", "v", 7)));
  must(machine.put(put_of("l", "v", 7)));
  REQUIRE(in_memory(machine, "k") == "v");

  SECTION("deleted") {
    must(machine.erase("k"));
  }
  SECTION("deleted with a range") {
    must(machine.erase("a", "z"));
  }
  SECTION("its lease ends") {
    must(machine.revoke(7));
  }
  SECTION("replaced by a large one") {
    must(machine.put("k", std::string(KeyCache::kLargestBytes, 'v')));
  }
  SECTION("a snapshot replaces the store") {
    must(machine.restore(empty, 100));
  }
  must(machine.put("other", "v"));

  CHECK(in_memory(machine, "k") == "unknown");
}

TEST_CASE("A put after a large deletion in the same batch makes its key anew", "[kvstore]") {
  Machine machine;
  machine.set_step_bytes(1);
  machine.reopen();
  must(machine.put("k", "old"));
  must(machine.put("l", "old"));

  machine.apply({command_of(delete_of("a", "z")), command_of(put_of("k", "new"))});

  CHECK(machine.read(range_of("k"))->kvs(0).version() == 1);
}

}  // namespace kvstore::test::key_cache_test
