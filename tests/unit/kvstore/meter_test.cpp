// A member's own memory limit changes responses, but never what a command does.
#include "state_machine/meter.hpp"

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "state_machine/transaction.hpp"

namespace kvstore::test {

TEST_CASE("Members with any memory refuse the same transactions as too large",
          "[kvstore][memory]") {
  raftkit::testing::MemoryDisk disk;
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  const auto store = mvcc::Store::open(options).value();
  const auto lock = store->lock_for_writing();
  mvcc::Writer writer = store->begin();
  for (std::size_t key = 0; key < 9; ++key)
    writer.put(std::to_string(key), std::nullopt, std::string(key * 70 % 200, 'v'), 0);
  writer.end_revision();

  RangeRequest read = everything();
  read.set_sort_target(GENERATE(RangeRequest::KEY, RangeRequest::VALUE, RangeRequest::MOD));
  read.set_limit(GENERATE(0, 2));
  read.set_keys_only(GENERATE(false, true));
  PutRequest overwrite = put_of("1");
  overwrite.set_prev_kv(true);
  DeleteRangeRequest deletion = delete_of("2", "9");
  deletion.set_prev_kv(true);
  const Txn request = Txn().then(read).then(Txn().then(overwrite).then(deletion)).then(read);
  const auto fits = [&](std::size_t response_bytes, std::size_t memory) {
    Meter meter(memory);
    const bool is_done =
        transact(writer, *store->view(), request, {kNoLimit, response_bytes, 128, kNoLimit, &meter})
            .has_value();
    writer.rollback();
    return is_done;
  };

  std::size_t too_small = 0;
  for (std::size_t step = 8192; step > 0; step /= 2)
    too_small += fits(too_small + step, kNoLimit) ? 0 : step;
  for (const std::size_t memory : {0U, 1000U, 4000U}) {
    CHECK_FALSE(fits(too_small, memory));
    CHECK(fits(too_small + 1, memory));
  }
}

TEST_CASE("A sorted range with a limit keeps only a few keys", "[kvstore][memory]") {
  struct Peak : Meter {
    void take(std::size_t more) override {
      Meter::take(more);
      most = std::max(most, bytes());
    }
    std::size_t most = 0;
  } meter;
  Machine machine;
  for (int key = 100; key < 300; ++key)
    must(machine.put(std::to_string(key), std::to_string(key % 50)));
  RangeRequest request = everything();
  request.set_sort_target(RangeRequest::VALUE);
  request.set_limit(3);

  CHECK(shown(range(ViewReader(*machine.view()), request, {kNoLimit, kNoLimit, 0, kNoLimit, &meter})
                  .value()) == std::vector<std::string>{"100=0", "150=0", "200=0"});
  CHECK(meter.most < 3000);
}

}  // namespace kvstore::test
