// Cheap work beside expensive reads, and the memory for the responses to writes.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "metrics/read_storms.hpp"
#include "rpc/kv/scan.hpp"
#include "rpc/kv/write_room.hpp"

namespace kvstore::test {

TEST_CASE("A client with unread lists gets its small reads and writes at once", "[kvstore][rpc]") {
  LoneServer server;
  server.context().quota = std::make_shared<Quota>(1 << 30);
  must(server.machine.put("large", std::string(2 * Readers::kSmallBytes, 'v')));
  auto held = server.context().readers.hold("a client", Readers::Limits().held_bytes);
  const std::string kv = "/etcdserverpb.KV/";
  const auto write_and_get = [&](const char* key) {
    return server.ask<TxnResponse>(kv + "Txn",
                                   Txn().then(put_of("b")).then(range_of(key)).request());
  };

  const auto large_read = server.ask<RangeResponse>(kv + "Range", range_of("large"));
  const auto large_write = write_and_get("large");
  server.run_until([&] { return server.context().readers.waiting_scans() == 2; });
  CHECK(server.refusal_of(server.ask<PutResponse>(kv + "Put", put_of("a"))).is_ok());
  CHECK(server.wait_for(write_and_get("a")).succeeded());
  CHECK(server.wait_for(server.ask<RangeResponse>(kv + "Range", range_of("a", "c"))).count() == 2);

  held.reset();
  CHECK(server.wait_for(large_read).count() == 1);
  CHECK(server.wait_for(large_write).responses(1).response_range().count() == 1);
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
  auto held = server.context().readers.hold("a client", Readers::Limits().held_bytes);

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
    const auto read = [&](Meter& meter) {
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

TEST_CASE("A write whose response can never fit is refused before it is done", "[kvstore][rpc]") {
  LoneServer server;
  for (const char* key : {"a", "b", "c"})
    must(server.machine.put(key, std::string(1'000'000, 'v')));
  server.context().memory.limit_bytes = platform::MemoryBudget::kSmallestLimit;
  (*server.machine).limit_responses(5'000'000);
  DeleteRangeRequest deletion = delete_of("a", "d");
  deletion.set_prev_kv(true);
  const std::string kv = "/etcdserverpb.KV/";

  CHECK_THAT(server.refusal_of(server.ask<DeleteRangeResponse>(kv + "DeleteRange", deletion)).text,
             Catch::Contains("--memory-limit-bytes"));
  CHECK(server
            .refusal_of(
                server.ask<TxnResponse>(kv + "Txn", Txn().then(Txn().then(deletion)).request()))
            .code == StatusCode::resource_exhausted);
  CHECK(server.wait_for(server.ask<TxnResponse>(kv + "Txn", Txn().otherwise(deletion).request()))
            .succeeded());

  deletion.set_range_end("c");
  CHECK(server.wait_for(server.ask<DeleteRangeResponse>(kv + "DeleteRange", deletion))
            .prev_kvs_size() == 2);
}

TEST_CASE("Only a few writes that return a value go without a measurement", "[kvstore][rpc]") {
  boost::asio::io_context io;
  LoneServer server;
  const Asked<DeleteRangeResponse> call(io.get_executor(), server.client);
  Command deletion = command_of(delete_of("a"));
  deletion.mutable_delete_range()->set_prev_kv(true);
  const auto room = [&] { return room_for_any_response(server.context(), call, deletion); };
  (*server.machine).limit_responses(4 * server.context().max_request_bytes);

  auto first = room();
  const auto second = room();

  CHECK((first && second && !room()));
  CHECK(room_for_any_response(server.context(), call, command_of(put_of("a"))));
  must(server.machine.put("a", "value"));
  const auto measured =
      server.ask<DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", deletion.delete_range());
  CHECK(server.wait_for(measured).prev_kvs_size() == 1);
  first.reset();
  CHECK(room());
}

TEST_CASE("The metrics name the client and the prefix of a storm while it lasts",
          "[kvstore][rpc]") {
  LoneServer server;
  boost::asio::io_context io;
  raftkit::Metrics metrics;
  Readers& readers = server.context().readers;
  auto held = readers.hold("frozen", Readers::Limits().held_bytes);
  readers.async_read(Readers::Kind::range, "waiting", [](raftkit::error_code) {});
  const ReadStorms storms(io, metrics, server.context());
  for (int number = 0; number < 200; ++number)
    must(server.machine.put("/p\xff\n/" + std::to_string(number), ""));
  server.client.address = "10.0.0.7";
  (void)server.wait_for(
      server.ask<RangeResponse>("/etcdserverpb.KV/Range", range_of("/p\xff\n/1", "/p\xff\n0")));

  io.run_one();
  io.run_one();
  CHECK_THAT(
      metrics.text(),
      Catch::Contains(R"(kvstore_read_storm_keys_per_second{client="10.0.0.7",prefix="/p??/"})"));

  held.reset();
  server.run_until([&] { return readers.waiting_scans() == 0; });
  io.run_one();
  CHECK_THAT(metrics.text(), !Catch::Contains("10.0.0.7"));
}

}  // namespace kvstore::test
