// Clients whose writes have no room.
#include "rpc/quota.hpp"

#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "member.hpp"
#include "rpc/quota_check.hpp"

namespace kvstore::test {

namespace {

const std::string kExceeded = "etcdserver: mvcc: database space exceeded";

}  // namespace

TEST_CASE("A store is measured rarely while there is much room", "[kvstore][quota]") {
  Quota quota(8'001);
  CHECK_FALSE(quota.admits(1));
  CHECK(quota.admits(1, 0));
  CHECK(quota.admits(400));
  CHECK(quota.admits(600));
  CHECK_FALSE(quota.admits(1));

  CHECK(quota.admits(1, 7'200));
  CHECK(quota.admits(100));
  CHECK_FALSE(quota.admits(1));
}

TEST_CASE("What reaches the quota has no room, and without one there always is",
          "[kvstore][quota]") {
  Quota quota(1'000);
  CHECK(quota.admits(99, 900));
  CHECK_FALSE(quota.admits(100, 900));
  CHECK_FALSE(quota.admits(0, 2'000));
  CHECK_FALSE(quota.admits(1));
  CHECK(Quota().admits(1'000'000'000));
}

TEST_CASE("A full store is worth a line when it becomes full", "[kvstore][quota]") {
  Quota quota(1'000);
  CHECK(quota.is_newly_full());
  CHECK_FALSE(quota.is_newly_full());
  CHECK_FALSE(quota.admits(1, 1'000));
  CHECK_FALSE(quota.is_newly_full());
  CHECK(quota.admits(1, 0));
  CHECK(quota.is_newly_full());
}

TEST_CASE("The first write without room raises an alarm, and is refused", "[kvstore][quota]") {
  Machine machine;
  Member member(*machine);
  member.set_quota(1);

  auto reply = member.put(put_of("k", "v"));
  member.carry_out(machine);
  const auto first = reply.get().status;
  CHECK(first.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED);
  CHECK(first.error_message() == kExceeded);
  CHECK(machine.view()->position().alarms == mvcc::Alarms{{1, etcdserverpb::NOSPACE}});

  // Now that it is raised, nothing more is asked of the cluster.
  CHECK(member.txn(Txn().then(put_of("k", "v"))).get().status.error_message() == kExceeded);
}

TEST_CASE("A member that the clients of others fill raises the alarm", "[kvstore][quota]") {
  LoneServer server;
  ServiceContext context = server.context();
  context.quota = std::make_shared<Quota>(1);
  QuotaCheck check(context);
  must(server.machine.put("k", "v"));

  check.tick();

  server.run_until([&] { return !(*server.machine).alarms().empty(); });
  context.readers.stop();
  context.readers.join();
  CHECK((*server.machine).alarms() == mvcc::Alarms{{1, etcdserverpb::NOSPACE}});
}

TEST_CASE("A full store can be emptied", "[kvstore][quota]") {
  Machine machine;
  must(machine.put("k", "v"));
  Member member(*machine);
  member.set_quota(1);
  auto reply = member.txn(Txn().then(delete_of("k")));
  member.carry_out(machine);
  CHECK(reply.get().status.ok());
  CHECK(machine.read(everything())->kvs().empty());
}

}  // namespace kvstore::test
