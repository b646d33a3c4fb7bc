// What a refused command leaves behind: nothing, however many there were.
#include <optional>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/store.hpp"
#include "state_machine/limits.hpp"
#include "state_machine/transaction.hpp"

namespace kvstore::test {

namespace {

using mvcc::KeyRange;
using mvcc::Store;
using mvcc::Writer;

/// Hears of each change, as "KEY=VALUE" or "-KEY".
class Listener final : public mvcc::Observer {
 public:
  [[nodiscard]] bool wants_events() const override { return wants; }
  void committed(const mvcc::View::Position& /*position*/,
                 std::optional<mvcc::Events> events) override {
    heard.reset();
    if (!events) return;
    heard.emplace();
    for (const mvcc::Event& event : *events)
      heard->push_back((event.is_deletion() ? "-" : "") + event.now.key + "=" + event.now.value);
  }

  bool wants = true;
  std::optional<std::vector<std::string>> heard;
};

/// A store with "a" and "b" of ten bytes each.
struct Opened {
  Opened() {
    mvcc::StoreOptions options;
    options.directory = "store";
    options.disk = &disk;
    store = Store::open(options).value();
    Writer writer = store->begin();
    put(writer, "a", std::string(10, '1'));
    put(writer, "b", std::string(10, '1'));
    writer.end_revision();
    must(store->commit(writer, 1));
  }

  static void put(Writer& writer, const std::string& key, const std::string& value) {
    writer.put(key, writer.get(key).value(), value, 0);
  }

  raftkit::testing::MemoryDisk disk;
  std::unique_ptr<Store> store;
};

}  // namespace

TEST_CASE("Observers hear nothing of what was refused", "[kvstore][mvcc]") {
  Opened opened;
  Listener listener;
  opened.store->observe(&listener);
  Writer writer = opened.store->begin();
  Opened::put(writer, "a", "2");
  writer.end_revision();
  for (int refused = 0; refused < 2; ++refused) {
    Opened::put(writer, "c", "refused");
    writer.erase(*writer.get("b").value());
    writer.rollback();
  }
  Opened::put(writer, "d", "3");
  writer.end_revision();
  must(opened.store->commit(writer, 2));
  CHECK(listener.heard == std::vector<std::string>{"a=2", "d=3"});

  Opened::put(writer, "e", "4");
  writer.end_revision();
  must(opened.store->commit(writer, 3));
  CHECK(listener.heard == std::vector<std::string>{"e=4"});

  listener.wants = false;
  Writer silent = opened.store->begin();
  Opened::put(silent, "f", "5");
  silent.end_revision();
  must(opened.store->commit(silent, 4));
  CHECK_FALSE(listener.heard.has_value());
}

TEST_CASE("What a transaction replaces is limited, and counted for each one alone",
          "[kvstore][txn]") {
  Opened opened;
  Limits limits = limits_of(kNewestLevel);
  const TxnRequest both = Txn().then(put_of("a", "1234567890")).then(put_of("b", "1234567890"));
  const TxnRequest one = Txn().then(put_of("a", "1234567890"));
  Writer writer = opened.store->begin();
  const auto try_it = [&](const TxnRequest& request) {
    const auto why = refusal(transact(writer, *opened.store->view(), request, limits));
    why ? writer.rollback() : writer.end_revision();
    return why;
  };

  limits.replaced_bytes = 9;
  for (int round = 0; round < 3; ++round) {
    CHECK(try_it(both) == RequestError::too_many_operations);
    CHECK_FALSE(try_it(one).has_value());
  }
  limits.replaced_bytes = 10;
  CHECK_FALSE(try_it(both).has_value());
}

TEST_CASE("What a transaction answers is limited, all of it together", "[kvstore][txn]") {
  Opened opened;
  Limits limits = limits_of(kNewestLevel);
  limits.response_bytes = 300;  // of which each key takes 128 and its own
  Writer writer = opened.store->begin();
  const auto why = [&](const TxnRequest& request) {
    return refusal(transact(writer, *opened.store->view(), request, limits));
  };

  CHECK_FALSE(why(Txn().then(range_of("a"))).has_value());
  CHECK(why(Txn().then(range_of("a")).then(range_of("b"))) == RequestError::response_too_large);
}

TEST_CASE("After any number of refused commands all keys are there, and are counted",
          "[kvstore][mvcc]") {
  Opened opened;
  Writer writer = opened.store->begin();
  const KeyRange all = {"", std::nullopt};
  for (int round = 0; round < 3; ++round) {
    must(writer.erase(all));
    Opened::put(writer, "c", "refused");
    writer.rollback();
    Opened::put(writer, "d", "refused");
    writer.rollback();

    CAPTURE(round);
    CHECK(writer.count(all)->keys == 2);
    CHECK(writer.count(all)->bytes == 22);
    CHECK(writer.get("a").value()->value == std::string(10, '1'));
    CHECK_FALSE(writer.get("d").value().has_value());
  }
}

}  // namespace kvstore::test
