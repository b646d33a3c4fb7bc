// Cheap work beside expensive reads, and responses under a memory limit.
#include <catch2/catch.hpp>

#include "busy_lane.hpp"
#include "lone_server.hpp"
#include "metrics/read_storms.hpp"
#include "rpc/kv/scan.hpp"

namespace kvstore::test {

namespace {

constexpr Readers::Limits kLittleMemory = {.piece_bytes = 1 << 20, .whole_bytes = 2 << 20};

/// Returns a list whose client has read nothing yet.
std::shared_ptr<Asked<RangeResponse>> stalled_list(LoneServer& server,
                                                   const RangeRequest& request) {
  auto asked = server.ask<RangeResponse>("/etcdserverpb.KV/Range", request);
  asked->is_stalled = true;
  server.run_until([&] { return !asked->unread.empty(); });
  return asked;
}

void put_many(LoneServer& server, int count, std::size_t bytes) {
  for (int number = 0; number < count; ++number)
    must(server.machine.put("k" + std::to_string(number), std::string(bytes, 'v')));
}

}  // namespace

TEST_CASE("Stalled lists stay within their memory, hold up nobody, and go on later",
          "[kvstore][rpc]") {
  LoneServer server(kLittleMemory);
  put_many(server, 30, 100'000);
  const RangeRequest all = range_of("k", "l");
  const std::string expected = server.machine.read(all).value().kvs(29).SerializeAsString();
  std::vector<std::shared_ptr<Asked<RangeResponse>>> stalled(40);
  for (auto& each : stalled)
    each = stalled_list(server, all);
  DeleteRangeRequest deletion = delete_of("k", "l");
  deletion.set_prev_kv(true);

  const auto listed = server.wait_for(server.ask<RangeResponse>("/etcdserverpb.KV/Range", all));
  const auto deleted =
      server.wait_for(server.ask<DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", deletion));
  must(server.machine.compact(deleted.header().revision()));
  server.machine.wait_until_compacted(deleted.header().revision());

  CHECK(server.context().readers.used_bytes() <= kLittleMemory.piece_bytes);
  CHECK((listed.kvs(29).SerializeAsString() == expected));
  CHECK((deleted.prev_kvs(29).SerializeAsString() == expected));
  for (const auto& each : stalled) {
    each->read_on();
    CHECK((server.wait_for(each).SerializeAsString() == listed.SerializeAsString()));
  }
}

TEST_CASE("A list fails if its client reads nothing long after a compaction", "[kvstore][rpc]") {
  LoneServer server(kLittleMemory);
  put_many(server, 30, 100'000);
  const auto stalled = stalled_list(server, range_of("k", "l"));
  must(server.machine.compact(server.machine.put("k1", "").value().header().revision()));

  std::chrono::steady_clock::time_point now;
  for (int second = 0; second < 40; ++second)
    (*server.machine).kept_views().tick(now += std::chrono::seconds(1), [] { return false; });
  stalled->read_on();

  CHECK(server.refusal_of(stalled).code == StatusCode::out_of_range);
}

TEST_CASE("Sorted lists take turns with their memory, and none is dropped", "[kvstore][rpc]") {
  LoneServer server(kLittleMemory);
  put_many(server, 5000, 500);
  RangeRequest descending = range_of("k", "l");
  descending.set_sort_order(RangeRequest::DESCEND);
  Readers& readers = server.context().readers;
  std::vector<std::shared_ptr<Asked<RangeResponse>>> lists(8);
  for (auto& each : lists) {
    each = server.ask<RangeResponse>("/etcdserverpb.KV/Range", descending);
    each->is_stalled = &each != &lists.back();
  }

  std::chrono::steady_clock::time_point now;
  server.run_until([&] {
    readers.tick(now += std::chrono::seconds(1));
    return lists.back()->status.has_value();
  });

  for (const auto& each : lists) {
    each->read_on();
    CHECK((shown(server.wait_for(each)) == shown(server.machine.read(descending).value())));
  }
}

TEST_CASE("Sorted lists that share the memory all end, however often their view is replaced",
          "[kvstore][rpc]") {
  const bool is_by_compaction = GENERATE(false, true);
  LoneServer server(kLittleMemory);
  put_many(server, 5000, 500);
  RangeRequest descending = range_of("k", "l");
  descending.set_sort_order(RangeRequest::DESCEND);
  const auto expected = shown(server.machine.read(descending).value());
  Readers& readers = server.context().readers;
  std::vector<std::shared_ptr<Asked<RangeResponse>>> lists(3);
  std::vector<std::shared_ptr<Asked<TxnResponse>>> transactions(3);
  for (auto& each : lists)
    (each = server.ask<RangeResponse>("/etcdserverpb.KV/Range", descending))->is_stalled = true;
  for (auto& each : transactions) {
    each = server.ask<TxnResponse>("/etcdserverpb.KV/Txn", Txn().then(descending).request());
    each->is_stalled = true;
  }

  std::chrono::steady_clock::time_point now;
  std::int64_t compacted = 1;
  const auto replace_views = [&] {
    must(server.machine.put("other", ""));
    if (is_by_compaction) must(server.machine.compact(++compacted));
    for (int tick = 0; tick < (is_by_compaction ? 1 : 16); ++tick)
      (*server.machine).kept_views().tick(now += std::chrono::seconds(2), [] { return false; });
  };
  const auto rests = [](const auto& each) { return each->status || !each->unread.empty(); };
  const auto has_ended = [](const auto& each) { return each->status.has_value(); };
  const auto count = [&](const auto& holds) {
    return static_cast<std::size_t>(std::ranges::count_if(lists, holds) +
                                    std::ranges::count_if(transactions, holds));
  };
  const auto read_some = [](const auto& each) { each->read_and_stall(); };
  while (count(has_ended) < 6) {
    // A deadlock ends here: all that have not ended wait for memory, and no client can read.
    server.run_until([&] {
      return count(rests) + readers.whole_memory().waiting() >= 6 &&
             (count(rests) > count(has_ended) || count(has_ended) == 6);
    });
    replace_views();
    std::ranges::for_each(lists, read_some);
    std::ranges::for_each(transactions, read_some);
  }

  for (const auto& each : lists)
    CHECK((shown(server.wait_for(each)) == expected));
  for (const auto& each : transactions)
    CHECK((shown(server.wait_for(each).responses(0).response_range()) == expected));
  server.run_until([&] { return readers.whole_memory().used_bytes() == 0; });
}

TEST_CASE("A scan that would wait for memory while it holds some fails instead", "[kvstore][rpc]") {
  struct Stubborn final : ScanCache {
    [[nodiscard]] std::size_t cached_bytes() const override { return held->bytes(); }
    void on_contention() override {}
    platform::Reservation held;
  };
  boost::asio::io_context io;
  const auto work = boost::asio::make_work_guard(io);
  LoneServer server(kLittleMemory);
  const auto cache = std::make_shared<Stubborn>();
  cache->held = server.context().readers.whole_memory().take(kLittleMemory.whole_bytes);
  const auto asked =
      std::make_shared<Asked<RangeResponse>>(io.get_executor(), ClientInfo{"a client"});
  const auto read = [](Meter& meter, Readers::Kind) { meter.take(2 * kLookupBytes); };

  start_scan(server.context(), {.call = asked, .read = read, .cache = cache});
  io.run_one_for(std::chrono::minutes(1));

  CHECK_THAT(asked->status.value().text, Catch::Contains("while it holds 2097152 bytes"));
}

TEST_CASE("A list that waits for memory ends when its client leaves", "[kvstore][rpc]") {
  LoneServer server(kLittleMemory);
  put_many(server, 1000, 500);
  Readers& readers = server.context().readers;
  const platform::Reservation all = readers.whole_memory().take(kLittleMemory.whole_bytes);
  RangeRequest descending = range_of("k", "l");
  descending.set_sort_order(RangeRequest::DESCEND);
  const auto list = server.ask<RangeResponse>("/etcdserverpb.KV/Range", descending);
  server.run_until([&] { return readers.whole_memory().waiting() == 1; });

  list->go_away();
  readers.tick({});

  REQUIRE(readers.whole_memory().waiting() == 0);
  CHECK_FALSE(server.refusal_of(list).is_ok());
}

TEST_CASE("A response that cannot be divided is refused above its share, and counted",
          "[kvstore][rpc]") {
  LoneServer server(kLittleMemory);
  server.context().memory.limit_bytes = platform::MemoryBudget::kSmallestLimit;
  server.provide_lease(7);
  etcdserverpb::LeaseTimeToLiveRequest lease;
  lease.set_id(7);
  lease.set_keys(true);
  const auto ask_with_another_key = [&](char name) {
    PutRequest put = put_of(std::string(700'000, name));
    put.set_lease(7);
    must(server.machine.put(put));
    return server.refusal_of(server.ask<etcdserverpb::LeaseTimeToLiveResponse>(
        "/etcdserverpb.Lease/LeaseTimeToLive", lease));
  };

  CHECK(ask_with_another_key('a').is_ok());
  CHECK_THAT(ask_with_another_key('b').text, Catch::Contains("--memory-limit-bytes"));
  CHECK(server.context().memory_refusals->count() == 1);
}

TEST_CASE("A small stream and the keys of a lease do not wait for pages", "[kvstore][rpc]") {
  LoneServer server;
  server.provide_lease(7);
  for (int number = 0; number < 200; ++number)
    must(server.machine.put("k" + std::to_string(number), ""));
  etcdserverpb::LeaseTimeToLiveRequest lease;
  lease.set_id(7);
  lease.set_keys(true);
  const auto stream = [&](const RangeRequest& request) {
    return server.ask<etcdserverpb::RangeStreamResponse>("/etcdserverpb.KV/RangeStream", request);
  };
  RangeRequest count = range_of("k", "l");
  count.set_count_only(true);
  std::optional<BusyLane> held(std::in_place, server.context().readers, Readers::Kind::page, 2);

  const auto large = stream(count);
  const auto small = stream(range_of("k0", "k1"));
  CHECK(server.wait_for(small).range_response().count() == 1);
  CHECK(server
            .wait_for(server.ask<etcdserverpb::LeaseTimeToLiveResponse>(
                "/etcdserverpb.Lease/LeaseTimeToLive", lease))
            .grantedttl() == 60);

  held.reset();
  CHECK(server.wait_for(large).range_response().count() == 200);
  server.run_until([&] { return !server.context().scans->take().empty(); });
  large->go_away();
  small->go_away();
}

TEST_CASE("A long read ends when its client leaves, and is remembered as long", "[kvstore][rpc]") {
  boost::asio::io_context io;
  const auto work = boost::asio::make_work_guard(io);
  LoneServer server;
  for (const int expected_attempts : {3, 1}) {
    const auto asked =
        std::make_shared<Asked<RangeResponse>>(io.get_executor(), ClientInfo{"a client"});
    int attempts = 0;
    int records = 0;
    const auto read = [&](Meter& meter, Readers::Kind) {
      ++attempts;
      for (records = 0; records < 1'000'000; ++records, meter.visit()) {
        if (records == 50'000) asked->go_away();
      }
      answer(asked, Status{});
    };

    start_scan(server.context(), {.call = asked, .read = read, .hash = 12345});
    io.run_one();
    server.run_until([&] { return !server.context().scans->take().empty(); });

    CHECK(attempts == expected_attempts);
    CHECK(records < 52'000);
  }
}

TEST_CASE("The metrics name the client of a storm while it lasts, but not the prefix",
          "[kvstore][rpc]") {
  LoneServer server;
  boost::asio::io_context io;
  raftkit::Metrics metrics;
  Readers& readers = server.context().readers;
  std::optional<BusyLane> held(std::in_place, readers, Readers::Kind::range, 2);
  readers.async_read(Readers::Kind::range, "waiting", [](raftkit::error_code) {});
  const ReadStorms storms(io, metrics, server.context());
  for (int number = 0; number < 200; ++number)
    must(server.machine.put("/p\xff\n/" + std::to_string(number), ""));
  server.client.address = "10.0.0.7";
  (void)server.wait_for(
      server.ask<RangeResponse>("/etcdserverpb.KV/Range", range_of("/p\xff\n/1", "/p\xff\n0")));

  io.run_one();
  io.run_one();
  CHECK_THAT(metrics.text(),
             Catch::Contains(R"(kvstore_read_storm_keys_per_second{client="10.0.0.7"})"));

  held.reset();
  server.run_until([&] { return readers.waiting_scans() == 0; });
  io.run_one();
  CHECK_THAT(metrics.text(), !Catch::Contains("10.0.0.7"));
}

}  // namespace kvstore::test
