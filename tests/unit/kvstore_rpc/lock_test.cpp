// Locks that the server takes for its clients.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "proto/lock.pb.h"

namespace kvstore::test {

namespace {

using v3lockpb::LockResponse;

auto lock(LoneServer& server, std::int64_t lease) {
  server.provide_lease(lease);
  v3lockpb::LockRequest request;
  request.set_name("name");
  request.set_lease(lease);
  return server.ask<LockResponse>("/v3lockpb.Lock/Lock", request);
}

void unlock(LoneServer& server, const std::string& key) {
  v3lockpb::UnlockRequest request;
  request.set_key(key);
  (void)server.wait_for(server.ask<v3lockpb::UnlockResponse>("/v3lockpb.Lock/Unlock", request));
}

std::vector<std::string> keys_in(const LoneServer& server) {
  std::vector<std::string> keys;
  const auto response = server.machine.read(everything()).value();
  for (const mvccpb::KeyValue& kv : response.kvs())
    keys.push_back(kv.key());
  return keys;
}

using Keys = std::vector<std::string>;

}  // namespace

TEST_CASE("A lock goes from client to client in the order in which they asked", "[kvstore][lock]") {
  LoneServer server;
  const LockResponse first = server.wait_for(lock(server, 0x1f));
  CHECK(first.key() == "name/1f");
  CHECK(first.header().revision() == 2);
  const auto second = lock(server, 2);
  server.run_until([&] { return server.watch_count() == 1; });
  const auto third = lock(server, 1);
  server.run_until([&] { return server.watch_count() == 2; });
  CHECK_FALSE(second->status);

  unlock(server, first.key());
  CHECK(server.wait_for(second).key() == "name/2");
  CHECK_FALSE(third->status);
  unlock(server, "name/2");
  CHECK(server.wait_for(third).key() == "name/1");
}

TEST_CASE("What keeps a client from a lock is told in etcd's words", "[kvstore][lock]") {
  LoneServer server;
  v3lockpb::LockRequest request;
  request.set_name("name");
  request.set_lease(5);
  const auto asked = server.ask<LockResponse>("/v3lockpb.Lock/Lock", request);
  CHECK(server.refusal_of(asked) ==
        Status{StatusCode::unknown, "etcdserver: requested lease not found"});
}

TEST_CASE("A client that goes away while it waits leaves no key behind", "[kvstore][lock]") {
  LoneServer server;
  (void)server.wait_for(lock(server, 1));
  const auto waiting = lock(server, 2);
  server.run_until([&] { return server.watch_count() == 1; });
  waiting->go_away();
  server.run_until([&] { return keys_in(server) == Keys{"name/1"}; });

  const auto hasty = lock(server, 3);
  hasty->go_away();
  server.run_until([&] { return server.machine.view()->revision() == 6; });
  CHECK(keys_in(server) == Keys{"name/1"});
  CHECK(server.watch_count() == 0);
}

TEST_CASE("A client that goes away when it has the lock keeps it", "[kvstore][lock]") {
  LoneServer server;
  const auto owner = lock(server, 1);
  (void)server.wait_for(owner);
  owner->go_away();
  (void)server.wait_for(lock(server, 1));
  CHECK(server.machine.view()->revision() == 2);
}

TEST_CASE("An abandoned call never frees the lock of its retry", "[kvstore][lock]") {
  LoneServer server;
  const auto stay = [&] {
    const auto third = lock(server, 3);
    server.run_until([&] { return third->status || server.watch_count() > 0; });
    CHECK(keys_in(server) == Keys{"name/2", "name/3"});
    CHECK_FALSE(third->status);
    third->go_away();  // A waiting call keeps itself alive until its client leaves.
  };
  SECTION("it created the key, and its member hears late that it is cancelled") {
    (void)server.wait_for(lock(server, 1));
    const auto abandoned = lock(server, 2);
    server.run_until([&] { return server.watch_count() == 1; });
    const auto retry = lock(server, 2);
    server.run_until([&] { return server.watch_count() == 2; });
    must(server.machine.erase("name/1"));
    abandoned->go_away();
    (void)server.wait_for(retry);
    stay();
  }
  SECTION("it arrives after the retry") {
    (void)server.wait_for(lock(server, 2));
    lock(server, 2)->go_away();
    stay();
  }
  CHECK(server.machine.read(range_of("name/2"))->kvs(0).create_revision() <= 3);
}

TEST_CASE("A call that gives up on a free lock leaves it free", "[kvstore][lock]") {
  LoneServer server;
  lock(server, 1)->go_away();
  server.run_until([&] { return server.machine.view()->revision() == 3; });
  CHECK(keys_in(server).empty());
}

TEST_CASE("A client whose calls all give up while they wait leaves no key behind",
          "[kvstore][lock]") {
  LoneServer server;
  (void)server.wait_for(lock(server, 1));
  const auto first = lock(server, 2);
  const auto retry = lock(server, 2);
  server.run_until([&] { return server.watch_count() == 2; });
  first->go_away();
  retry->go_away();
  CHECK(keys_in(server) == Keys{"name/1"});
}

TEST_CASE("Locks of clients that take them by themselves count", "[kvstore][lock]") {
  LoneServer server;
  must(server.machine.put("name/77", ""));
  const auto waiting = lock(server, 1);
  server.run_until([&] { return server.watch_count() == 1; });
  CHECK_FALSE(waiting->status);

  (void)server.wait_for(
      server.ask<DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", delete_of("name/77")));
  CHECK(server.wait_for(waiting).key() == "name/1");
}

TEST_CASE("A client that has lost its key while it waited has to wait anew", "[kvstore][lock]") {
  LoneServer server;
  (void)server.wait_for(lock(server, 1));
  const auto second = lock(server, 2);
  server.run_until([&] { return server.watch_count() == 1; });
  const auto third = lock(server, 3);
  server.run_until([&] { return server.watch_count() == 2; });
  unlock(server, "name/2");

  unlock(server, "name/1");
  (void)server.wait_for(third);
  CHECK_FALSE(second->status);
  unlock(server, "name/3");
  (void)server.wait_for(second);
  CHECK(keys_in(server) == Keys{"name/2"});
}

}  // namespace kvstore::test
