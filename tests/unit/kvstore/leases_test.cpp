// Leases, as far as all members have them alike.
#include "mvcc/leases.hpp"

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/records.hpp"
#include "state_machine/limits.hpp"

namespace kvstore::test::leases_test {

namespace {

using Keys = std::vector<std::string>;

Keys keys_of(const Machine& machine, std::int64_t lease) {
  Keys keys;
  must(mvcc::scan_attached(*machine.view(), lease, [&](std::string_view key) {
    keys.emplace_back(key);
    return true;
  }));
  return keys;
}

std::uint64_t format_of(const Machine& machine) {
  return mvcc::decode_number(
             machine.view()->database().get(mvcc::kFormatKey, nullptr).value().value())
      .value();
}

/// `count` keys of a hundred bytes on lease 1, and one beside them.
void fill(Machine& machine, int count) {
  must(machine.grant(1));
  std::vector<Command> puts;
  puts.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i)
    puts.push_back(command_of(put_of("k" + std::to_string(1000 + i), std::string(95, 'v'), 1)));
  machine.apply(puts);
  must(machine.put("kept", "1"));
}

}  // namespace

TEST_CASE("A lease is granted once, and makes no revision", "[kvstore][lease]") {
  Machine machine;

  const auto granted = machine.grant(7, 60);

  CHECK(granted->id() == 7);
  CHECK(granted->ttl() == 60);
  CHECK(granted->header().revision() == 1);
  CHECK(refusal(machine.grant(7, 10)) == RequestError::lease_exists);
  CHECK(mvcc::find_lease(*machine.view(), 7).value() == mvcc::Lease{7, 60, 0});
  CHECK(refusal(machine.grant(0)) == RequestError::malformed_command);
  CHECK(refusal(machine.grant(8, 0)) == RequestError::malformed_command);
}

TEST_CASE("A put may name a lease that there is, move the key to another, keep it, or detach it",
          "[kvstore][lease]") {
  Machine machine;
  CHECK(refusal(machine.put(put_of("k", "1", 7))) == RequestError::lease_not_found);
  must(machine.grant(7));
  must(machine.grant(8));

  must(machine.put(put_of("k", "1", 7)));
  CHECK(keys_of(machine, 7) == Keys{"k"});

  must(machine.put(put_of("k", "2", 8)));
  CHECK(keys_of(machine, 7).empty());
  PutRequest keeping = put_of("k", "3");
  keeping.set_ignore_lease(true);
  must(machine.put(keeping));
  CHECK(keys_of(machine, 8) == Keys{"k"});

  must(machine.put("k", "4"));
  CHECK(keys_of(machine, 8).empty());
}

TEST_CASE("A transaction that names an unknown lease changes nothing", "[kvstore][lease]") {
  Machine machine;
  must(machine.grant(7));

  const auto refused =
      machine.txn(Txn().then(put_of("a", "1", 7)).then(put_of("b", "1", 8)).request());

  CHECK(refusal(refused) == RequestError::lease_not_found);
  CHECK(machine.view()->revision() == 1);
  CHECK(keys_of(machine, 7).empty());
  must(machine.txn(Txn().then(put_of("a", "1", 7)).then(put_of("b", "1", 7)).request()));
  CHECK(keys_of(machine, 7) == Keys{"a", "b"});
}

TEST_CASE("A lease takes its keys with it, in one revision and in their order",
          "[kvstore][lease]") {
  Machine machine;
  must(machine.grant(7));
  for (const char* key : {"c", "a", "b"})
    must(machine.put(put_of(key, "1", 7)));
  must(machine.put("kept", "1"));

  CHECK(machine.revoke(7)->header().revision() == 6);

  CHECK(shown(*machine.read(everything())) == Keys{"kept=1"});
  CHECK(machine.read(everything(5))->count() == 4);
  Keys changed;
  const auto records = machine.view()->raw();
  for (records->Seek(mvcc::change_key(6, 0)); records->Valid(); records->Next())
    changed.emplace_back(mvcc::decode_change(mvcc::view(records->value())).value().key);
  CHECK(changed == Keys{"a", "b", "c"});
  CHECK(refusal(machine.revoke(7)) == RequestError::lease_not_found);
}

TEST_CASE("A lease without keys ends without a revision", "[kvstore][lease]") {
  Machine machine;
  must(machine.grant(7));

  CHECK(machine.revoke(7)->header().revision() == 1);

  CHECK(machine.view()->revision() == 1);
  CHECK(machine.view()->position().lease_count == 0);
}

TEST_CASE("A lease that expired in the time of another term's leader stays", "[kvstore][lease]") {
  Machine machine;  // its entries are of term 1
  must(machine.grant(7));
  must(machine.put(put_of("k", "1", 7)));

  CHECK(machine.revoke(7, 2)->header().revision() == 2);
  CHECK(keys_of(machine, 7) == Keys{"k"});

  CHECK(machine.revoke(7, 1)->header().revision() == 3);
  CHECK(machine.read(everything())->count() == 0);
}

TEST_CASE("What one batch grants, attaches and revokes is as if it came alone",
          "[kvstore][lease]") {
  Machine machine;
  machine.apply({command_of(grant_of(7)),
                 command_of(put_of("a", "1", 7)),
                 command_of(revoke_of(7)),
                 command_of(grant_of(7, 30)),
                 command_of(put_of("b", "1", 7))});

  CHECK(shown(*machine.read(everything())) == Keys{"b=1"});
  CHECK(keys_of(machine, 7) == Keys{"b"});
  CHECK(mvcc::find_lease(*machine.view(), 7).value() == mvcc::Lease{7, 30, 0});
}

TEST_CASE("A lease with very many keys ends at once, and they go by and by", "[kvstore][lease]") {
  Machine machine;
  machine.set_step_bytes(2000);
  machine.reopen();
  fill(machine, 500);
  const auto before = machine.view()->revision();

  machine.apply(
      {command_of(revoke_of(1)), command_of(grant_of(1)), command_of(put_of("k1001", "new", 1))});

  CHECK(shown(*machine.read(everything())) == Keys{"k1001=new", "kept=1"});
  CHECK(machine.view()->revision() == before + 2);
  CHECK(machine.read(everything(before))->count() == 501);
  CHECK(keys_of(machine, 1) == Keys{"k1001"});
  machine.wait_until_compacted(0);
  CHECK(shown(*machine.read(everything())) == Keys{"k1001=new", "kept=1"});
  CHECK(machine.read(everything(before))->count() == 501);
  CHECK(records_of(*machine.view())['a'] == 1);
}

TEST_CASE("The store has a format that older versions refuse for as long as it has leases",
          "[kvstore][lease]") {
  Machine machine;
  CHECK(format_of(machine) == mvcc::kFormat);

  must(machine.grant(7));
  must(machine.put(put_of("k", "1", 7)));
  CHECK(format_of(machine) == mvcc::kFormatWithLeases);
  machine.reopen();
  CHECK(keys_of(machine, 7) == Keys{"k"});

  must(machine.revoke(7));
  CHECK(format_of(machine) == mvcc::kFormat);
  machine.reopen();
  CHECK(machine.view()->position().lease_count == 0);
}

TEST_CASE("That format stays until a lease's keys have gone", "[kvstore][lease]") {
  raftkit::testing::MemoryDisk disk;
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  options.step_bytes = 1;  // one key
  const auto store = mvcc::Store::open(options).value();
  const auto write_lock = store->lock_for_writing();  // so nothing is carried out in the background
  mvcc::Writer writer = store->begin();
  const mvcc::Lease lease = {.id = 1, .ttl = 60};
  writer.set_lease(std::nullopt, lease);
  for (const char* key : {"a", "b"}) {
    writer.put(key, std::nullopt, "1", 1);
    writer.end_revision();
  }
  must(store->commit(writer, 2));

  must(writer.end_lease(lease));
  writer.end_revision();
  must(store->commit(writer, 3));

  for (int step = 0; step < 2; ++step) {
    CHECK(store->view()->position().deletions.size() == 1);
    CHECK(store->view()->position().format == mvcc::kFormatWithLeases);
    must(writer.carry_out_deletion());
    must(store->commit(writer, 3));
  }
  CHECK(store->view()->position().format == mvcc::kFormat);
  CHECK(store->view()->revision() == 4);
}

TEST_CASE("A snapshot carries leases, their keys and what is left of them", "[kvstore][lease]") {
  Machine from;
  must(from.grant(7));
  must(from.put(put_of("k", "1", 7)));
  from.set_checkpoint(7, 12);
  Machine to;
  must(to.grant(8));

  REQUIRE(to.restore(from.capture(), 40).has_value());

  CHECK(mvcc::find_lease(*to.view(), 7).value() == mvcc::Lease{7, 60, 12});
  CHECK_FALSE(mvcc::find_lease(*to.view(), 8).value().has_value());
  CHECK(keys_of(to, 7) == Keys{"k"});
  must(to.revoke(7));
  CHECK(to.read(everything())->count() == 0);
}

TEST_CASE("A snapshot that is taken while a lease's keys go shows them gone", "[kvstore][lease]") {
  Machine from;
  from.set_step_bytes(1);
  from.reopen();
  fill(from, 100);
  must(from.revoke(1));
  Machine to;

  REQUIRE(to.restore(from.capture(), 200).has_value());

  CHECK(format_of(to) == mvcc::kFormat);
  CHECK(shown(*to.read(everything())) == Keys{"kept=1"});
  CHECK(hash_of(to) == hash_of(from));
  CHECK(records_of(*to.view())['a'] == 0);
}

}  // namespace kvstore::test::leases_test
