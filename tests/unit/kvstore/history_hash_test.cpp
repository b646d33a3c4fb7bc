// The number by which members tell whether they hold the same.
#include "mvcc/hash/history_hash.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <set>

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/hash/hasher.hpp"
#include "mvcc/lease_records.hpp"
#include "random_requests.hpp"
#include "state_machine/snapshot_stream.hpp"
#include "unit/kvstore_auth/auth_changes.hpp"

namespace kvstore::test {

namespace {

using mvcc::Hasher;
using raftkit::Result;

/// Of every revision that can be read.
std::map<std::int64_t, std::uint32_t> hashes_of(const std::shared_ptr<const mvcc::View>& view) {
  std::map<std::int64_t, std::uint32_t> hashes;
  for (auto revision = std::max<std::int64_t>(1, view->compacted()); revision <= view->revision();
       ++revision)
    hashes.emplace(revision, hash_of(view, revision));
  return hashes;
}

/// Revisions 2 to 7. The deletion is not carried out while a test holds the write lock.
const std::vector<Command> kDeletedInParts = {command_of(put_of("a", "1")),
                                              command_of(put_of("b", "1")),
                                              command_of(put_of("c", "1")),
                                              command_of(put_of("b", "2")),
                                              command_of(delete_of("a", "z")),
                                              command_of(put_of("b", "3"))};
void apply_by_hand(mvcc::Store& store) {
  mvcc::Writer writer = store.begin();
  const auto put = [&](const std::string& key, const std::string& value) {
    writer.put(key, writer.get(key).value(), value, 0);
    writer.end_revision();
  };
  for (const char* key : {"a", "b", "c"})
    put(key, "1");
  put("b", "2");
  must(store.commit(writer, 4));
  must(writer.erase(mvcc::KeyRange{"a", "z"}));
  writer.end_revision();
  put("b", "3");
  must(store.commit(writer, 6));
}

std::vector<Command> commands_by_chance(std::uint64_t seed, int count) {
  RandomRequests requests(seed);
  std::vector<Command> commands;
  commands.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) {
    const auto kind = requests.below(10);
    commands.push_back(kind == 0   ? command_of(requests.grant())
                       : kind == 1 ? command_of(requests.revoke())
                       : kind < 4  ? command_of(requests.erase())
                                   : command_of(requests.put()));
  }
  return commands;
}

Result<std::uint32_t> ask(Hasher& hasher, const Machine& machine) {
  std::promise<Result<std::uint32_t>> answer;
  hasher.start(machine.view(),
               machine.view()->revision(),
               Hasher::Pace::gentle,
               [&](const Result<std::uint32_t>& hash) { answer.set_value(hash); });
  return answer.get_future().get();
}

/// Whatever lies in logs and what in tables.
void check_hash_of_often_opened(const std::vector<Command>& commands, const Machine& one) {
  Machine other;
  other.set_write_buffer_bytes(4096);
  for (const Command& command : commands) {
    other.apply({command}, 1);
    if (other.applied() % 20 == 0) other.reopen();
  }
  CHECK(hash_of(other) == hash_of(one));
}

void check_hash_of_copy(Machine& one) {
  Machine copy;
  REQUIRE(copy.restore(one.capture(), one.applied()).has_value());
  CHECK(hash_of(copy) == hash_of(one));
}

/// With range deletions that take many steps, also where a copy is made amid them.
void check_hashes_of_slow(const std::vector<Command>& commands, const Machine& one) {
  Machine slow;
  slow.set_step_bytes(1);
  slow.reopen();
  slow.apply(commands);
  Machine copy;
  REQUIRE(copy.restore(slow.capture(), slow.applied()).has_value());
  CHECK(hashes_of(slow.view()) == hashes_of(one.view()));
  CHECK(hashes_of(copy.view()) == hashes_of(one.view()));
}

/// Of what another member gets as a snapshot.
void check_copied_hashes(const std::shared_ptr<const mvcc::View>& view,
                         const std::map<std::int64_t, std::uint32_t>& expected) {
  Machine copy;
  must(copy.restore(raftkit::test::drain(*make_source(meta_at(7), view)).value(), 7));
  CHECK(copy.view()->position().deletions.empty());
  CHECK(hashes_of(copy.view()) == expected);
}

}  // namespace

TEST_CASE("Members with the same history have the same hash, however it came to them",
          "[kvstore][hash]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    const auto commands = commands_by_chance(seed, 60);
    Machine one;
    one.apply(commands);

    CAPTURE(seed);
    check_hash_of_often_opened(commands, one);
    check_hash_of_copy(one);
    check_hashes_of_slow(commands, one);
  }
}

TEST_CASE("The hash of a revision stays when the store goes on", "[kvstore][hash]") {
  Machine machine;
  std::map<std::int64_t, std::uint32_t> hashes;
  for (const Command& command : commands_by_chance(3, 120)) {
    machine.apply({command});
    hashes.emplace(machine.view()->revision(), hash_of(machine));
  }

  REQUIRE(hashes.size() > 30);
  std::set<std::uint32_t> different;
  for (const auto& [revision, hash] : hashes) {
    CHECK(hash_of(machine.view(), revision) == hash);
    different.insert(hash);
  }
  CHECK(different.size() == hashes.size());
}

TEST_CASE("The hash does not depend on how much of a compaction is done", "[kvstore][hash]") {
  const auto commands = commands_by_chance(4, 60);
  Machine machine;
  machine.apply(commands);
  const std::int64_t revision = machine.view()->revision();
  const std::uint32_t before = hash_of(machine);
  must(machine.compact(revision / 2));
  const std::uint32_t begun = hash_of(machine);  // nothing is removed from this view
  machine.wait_until_compacted(revision / 2);
  machine.apply({}, 1);

  CHECK(hash_of(machine) == begun);
  CHECK(begun != before);
}

TEST_CASE("The hash does not depend on how much of a range deletion is carried out",
          "[kvstore][hash][delete]") {
  const std::int64_t compacted = GENERATE(-1, 4, 6);  // the deletion is revision 6
  Machine at_once;
  at_once.apply(kDeletedInParts);
  if (compacted > 0) must(at_once.compact(compacted));
  const auto expected = hashes_of(at_once.view());

  raftkit::testing::MemoryDisk disk;
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  options.step_bytes = 1;  // one key
  const auto store = mvcc::Store::open(options).value();
  const auto write_lock = store->lock_for_writing();
  apply_by_hand(*store);
  mvcc::Writer writer = store->begin();
  if (compacted > 0) writer.compact(compacted);
  must(store->commit(writer, 7));

  int steps = 0;
  for (;; ++steps) {
    const auto view = store->view();
    CAPTURE(steps);
    CHECK(hashes_of(view) == expected);
    check_copied_hashes(view, expected);

    if (view->position().deletions.empty()) break;
    must(writer.carry_out_deletion());
    must(store->commit(writer, 7));
  }
  CHECK(steps == 3);
}

TEST_CASE("Whatever can be read makes a difference to the hash", "[kvstore][hash]") {
  const std::vector<std::vector<Command>> histories = {
      {},
      {command_of(put_of("a", "1"))},
      {command_of(put_of("a", "2"))},
      {command_of(put_of("b", "1"))},
      {command_of(put_of("a1", ""))},
      {command_of(put_of("a", "1")), command_of(put_of("a", "1"))},
      {command_of(put_of("a", "1")), command_of(put_of("b", "1"))},
      {command_of(put_of("b", "1")), command_of(put_of("a", "1"))},
      {command_of(Txn().then(put_of("a", "1")).then(put_of("b", "1")).request())},
      {command_of(put_of("a", "1")), command_of(delete_of("a"))},
      {command_of(put_of("a", "1")), command_of(delete_of("a")), command_of(put_of("a", "1"))},
      {command_of(put_of("a", "1")), command_of(put_of("b", "1")), command_of(delete_of("a"))},
      {command_of(put_of("a", "1")), command_of(put_of("b", "1")), command_of(delete_of("b"))},
      {command_of(grant_of(7)), command_of(put_of("a", "1"))},
      {command_of(grant_of(8)), command_of(put_of("a", "1"))},
      {command_of(grant_of(7, 30)), command_of(put_of("a", "1"))},
      {command_of(grant_of(7)), command_of(put_of("a", "1", 7))},
  };
  std::set<std::uint32_t> hashes;
  for (const auto& history : histories) {
    Machine machine;
    machine.apply(history);
    hashes.insert(hash_of(machine));
  }
  CHECK(hashes.size() == histories.size());
}

TEST_CASE("A lease counts in the hashes of the revisions that are written while it exists",
          "[kvstore][hash][lease]") {
  Machine without;
  without.apply({command_of(put_of("a", "1")), command_of(put_of("b", "1"))});
  without.apply({command_of(put_of("c", "1"))});
  Machine with;
  must(with.put("a", "1"));
  const auto at = [](const Machine& machine, std::int64_t revision) {
    return hash_of(machine.view(), revision);
  };

  must(with.grant(7));
  CHECK(at(with, 2) == at(without, 2));
  must(with.put("b", "1"));
  CHECK(at(with, 3) != at(without, 3));
  must(with.revoke(7));
  must(with.put("c", "1"));

  CHECK(at(with, 2) == at(without, 2));
  CHECK(at(with, 3) != at(without, 3));
  CHECK(at(with, 4) == at(without, 4));
}

TEST_CASE("The hash notices a lease that is missing from the table", "[kvstore][hash][lease]") {
  Machine machine;
  must(machine.grant(7));
  must(machine.put("a", "1"));
  const auto before = hash_of(machine);

  leveldb::WriteBatch loss;
  loss.Delete(mvcc::lease_key(7));
  must(machine.view()->database().write(loss, mvcc::Database::Durability::staged));
  machine.reopen();

  CHECK(hash_of(machine) != before);
}

TEST_CASE("A hash may be computed in steps of any size", "[kvstore][hash]") {
  Machine machine;
  machine.apply(commands_by_chance(5, 40));
  const std::int64_t revision = machine.view()->revision();
  for (const std::size_t step : {1U, 100U, 1000U})
    CHECK(hash_of(machine.view(), revision, step) == hash_of(machine));
}

TEST_CASE("The hash of a history is the same in every version", "[kvstore][hash]") {
  Machine machine;
  machine.apply({command_of(put_of("a", "1")),
                 command_of(put_of("a", "2")),
                 command_of(put_of("b", std::string("\0x", 2))),
                 command_of(delete_of("b"))});
  CHECK(hash_of(machine) == 0x5eb3ba2d);
  CHECK(hash_of(machine.view(), 3) == 0x6eff537f);
}

TEST_CASE("A caller who waits for a hash gets it, or the reason why there is none",
          "[kvstore][hash]") {
  Machine machine;
  must(machine.put("a", "1"));
  Hasher hasher;
  CHECK(ask(hasher, machine).value() == hash_of(machine));

  hasher.stop();

  CHECK(ask(hasher, machine).error() == raftkit::Errc::stopped);
}

TEST_CASE("The digest of a store covers its users", "[kvstore][hash]") {
  const auto digest_with = [](const std::string& user, const std::string& password) {
    Machine machine;
    Command raise;
    raise.mutable_feature_level()->set_level(number_of(Level::auth));
    (void)machine.apply({raise, command_of(add_user(user, password))});
    return (*machine).capture_digest({}).value()->step(std::size_t{1} << 20).value().value();
  };

  CHECK(digest_with("ann", "one") == digest_with("ann", "one"));
  CHECK(digest_with("ann", "one") != digest_with("ann", "two"));
  CHECK(digest_with("ann", "one") != digest_with("bob", "one"));
}

}  // namespace kvstore::test
