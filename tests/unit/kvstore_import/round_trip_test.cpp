// Exporting generated histories and importing them again.
#include <string>

#include <catch2/catch.hpp>

#include "../kvstore/random_requests.hpp"
#include "backup/export.hpp"
#include "etcd_file.hpp"
#include "mvcc/leases.hpp"
#include "state_machine/validate.hpp"

namespace kvstore::test::round_trip_test {

namespace {

std::string exported(const Machine& machine) {
  raftkit::testing::MemoryDisk scratch;
  std::string file;
  must(backup::export_etcd_file(machine.view(),
                                {.scratch_directory = "/scratch", .disk = &scratch},
                                [&](std::string_view piece, std::uint64_t) {
                                  file += piece;
                                  return raftkit::Result<void>();
                                }));
  return file;
}

Command next_command(RandomRequests& random, const mvcc::View& view) {
  const std::uint64_t kind = random.below(30);
  if (kind < 12) return command_of(random.put());
  if (kind < 15) return command_of(random.erase());
  if (kind < 23) {
    const TxnRequest txn = random.txn(view.revision());
    return validate(txn, 128) ? command_of(random.put()) : command_of(txn);
  }
  if (kind < 26) return command_of(random.grant());
  if (kind < 27) return command_of(random.revoke());
  if (kind < 29) return command_of(random.checkpoint());
  return command_of(compaction_at(view.revision() - static_cast<std::int64_t>(random.below(20))));
}

/// Applies the same commands to all machines.
void run_commands(RandomRequests& random, const std::vector<Machine*>& machines) {
  std::vector<Command> commands;
  for (std::uint64_t left = random.below(120); left > 0; --left) {
    commands.push_back(next_command(random, *machines.front()->view()));
    machines.front()->apply({commands.back()});
  }
  for (std::size_t i = 1; i < machines.size() && !commands.empty(); ++i)
    machines[i]->apply(commands);
  // The hash includes a change of the leases only from the next revision on.
  for (Machine* machine : machines)
    must(machine->put("last", "write"));
}

Lines ranges_and_leases_of(const Machine& machine) {
  Lines all;
  const auto view = machine.view();
  for (auto at = std::max<std::int64_t>(view->compacted(), 1); at <= view->revision(); ++at)
    all.push_back(machine.read(everything(at)).value().ShortDebugString());
  for (std::int64_t id = 1; id <= 3; ++id) {
    const mvcc::Lease lease = mvcc::find_lease(*view, id).value().value_or(mvcc::Lease{});
    all.push_back(std::to_string(lease.ttl));
  }
  return all;
}

void check_equal(Machine& original, Machine& copy) {
  for (Machine* machine : {&original, &copy}) {
    machine->wait_until_compacted(machine->view()->compacted());
    machine->reopen();  // The last view still shows what the compactor has removed since.
  }
  CHECK(ranges_and_leases_of(copy) == ranges_and_leases_of(original));
  CHECK(events_of(*copy.view()) == events_of(*original.view()));
  CHECK(hash_of(copy) == hash_of(original));
  CHECK(records_of(*copy.view())[mvcc::kHistoryTable] ==
        records_of(*original.view())[mvcc::kHistoryTable]);
  CHECK(records_of(*copy.view())[mvcc::kAttachedTable] ==
        records_of(*original.view())[mvcc::kAttachedTable]);
}

}  // namespace

TEST_CASE("An exported history is imported unchanged, and the store then works as before",
          "[kvstore][import][property]") {
  for (std::uint64_t seed = 0; seed < 150; ++seed) {
    CAPTURE(seed);
    RandomRequests random(seed);
    Machine original;
    if (seed % 2 == 0) original.set_step_bytes(1);  // Each range deletion is a large one.
    original.reopen();
    original.apply({command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel)))});
    run_commands(random, {&original});
    Machine copy;

    must(import_into(copy, exported(original)));

    check_equal(original, copy);
    run_commands(random, {&original, &copy});
    check_equal(original, copy);
    must(original.compact(original.view()->revision()));
    must(copy.compact(copy.view()->revision()));
    check_equal(original, copy);
  }
}

TEST_CASE("Files with the same data in another layout give the same store", "[kvstore][import]") {
  EtcdFile file;
  for (std::int64_t revision = 2; revision < 400; ++revision)
    file.put(std::to_string(revision % 50), "value", {revision % 50 + 50, revision + 100, 2, 7});
  file.grant({7, 60, 0});
  file.enable_auth(5);
  file.add_user("root", "hash", {"root"});
  Machine first;
  Machine second;

  const std::string digest = import_into(first, file.snapshot()).value().digest;

  CHECK(import_into(second, exported(first)).value().digest == digest);
  CHECK(first.capture() == second.capture());
}

}  // namespace kvstore::test::round_trip_test
