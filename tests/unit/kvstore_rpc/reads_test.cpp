// What each kind of read shows at a member that lags.
#include <thread>

#include <catch2/catch.hpp>

#include "busy_lane.hpp"
#include "lone_server.hpp"
#include "member.hpp"
#include "support/watched_disk.hpp"
#include "testing/conformance/snapshots.hpp"

namespace kvstore::test {

namespace {

RangeRequest serializable(RangeRequest request) {
  request.set_serializable(true);
  return request;
}

}  // namespace

TEST_CASE("A linearizable read shows what was committed before it, also where it is applied late",
          "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  must(machine.put("k", "old"));
  const std::int64_t next_revision = machine.view()->revision() + 1;

  SECTION("of a key or a range") {
    const auto request = GENERATE(range_of("k"), range_of("k", "l"));
    auto reply = member.range(request);
    const auto read = member.replica.next_read();
    must(machine.put("k", "new"));
    read({});
    CHECK(shown(reply.get().response) == std::vector<std::string>{"k=new"});
  }
  SECTION("at a revision that this member does not have yet") {
    auto reply = member.range(range_of("k", "", next_revision));
    const auto read = member.replica.next_read();
    must(machine.put("k", "new"));
    must(machine.put("k", "newer"));
    read({});
    CHECK(shown(reply.get().response) == std::vector<std::string>{"k=new"});
  }
  SECTION("within a transaction, if one of its ranges is") {
    auto reply = member.txn(Txn()
                                .when(value_is("k", Compare::EQUAL, "new"))
                                .then(serializable(range_of("k")))
                                .otherwise(range_of("k")));
    const auto read = member.replica.next_read();
    must(machine.put("k", "new"));
    read({});
    CHECK(reply.get().response.succeeded());
  }
}

TEST_CASE("A serializable read shows what is applied here, and asks no other member",
          "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  must(machine.put("k", "old"));
  member.replica.set([](raftkit::NodeStatus& status) { status.leader.reset(); });

  const auto by_range = member.range(serializable(range_of("k"))).get();
  CHECK(shown(by_range.response) == std::vector<std::string>{"k=old"});
  const auto by_txn = member.txn(Txn().then(serializable(range_of("k")))).get();
  REQUIRE(by_txn.status.ok());
  CHECK(shown(by_txn.response.responses(0).response_range()) == std::vector<std::string>{"k=old"});
  const auto later = serializable(range_of("k", "", machine.view()->revision() + 1));
  CHECK(member.range(later).get().status.error_code() == grpc::StatusCode::OUT_OF_RANGE);
}

TEST_CASE("A client that wants a leader gets no answer of a member without one", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  must(machine.put("k", "old"));
  const auto request = serializable(range_of("k"));

  CHECK(member.range(request, {{"hasleader", "true"}}).get().status.ok());
  member.replica.set([](raftkit::NodeStatus& status) { status.leader.reset(); });
  const auto refused = member.range(request, {{"hasleader", "true"}}).get().status;
  CHECK(refused.error_code() == grpc::StatusCode::UNAVAILABLE);
  CHECK(refused.error_message() == "etcdserver: no leader");
  CHECK(member
            .call<etcdserverpb::MemberListResponse>(*member.cluster,
                                                    &etcdserverpb::Cluster::Stub::MemberList,
                                                    etcdserverpb::MemberListRequest(),
                                                    {{"hasleader", "true"}})
            .get()
            .status.error_code() == grpc::StatusCode::UNAVAILABLE);
}

TEST_CASE("How many operations a transaction may have is the operator's choice", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine, 2);
  Txn txn = Txn().then(serializable(range_of("a"))).then(serializable(range_of("b")));
  CHECK(member.txn(txn).get().status.ok());

  const auto refused = member.txn(txn.then(serializable(range_of("c")))).get().status;
  CHECK(refused.error_code() == grpc::StatusCode::INVALID_ARGUMENT);
  CHECK(refused.error_message() == "etcdserver: too many operations in txn request");
}

TEST_CASE("A range that its client has given up leaves its queue", "[kvstore][rpc]") {
  LoneServer server;
  Readers& readers = server.context().readers;
  must(server.machine.put("b", std::string(300'000, 'v')));
  const BusyLane busy(readers, Readers::Kind::page, 2);
  const auto asked = server.ask<RangeResponse>("/etcdserverpb.KV/Range", range_of("a", "c"));

  server.run_until([&] { return readers.waiting_scans() == 1; });
  asked->go_away();
  readers.tick({});

  CHECK_FALSE(server.refusal_of(asked).is_ok());
}

TEST_CASE("The thread that tells of a round of reads reads nothing itself", "[kvstore][rpc]") {
  raftkit::testing::MemoryDisk memory;
  raftkit::test::WatchedDisk disk(memory);
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  auto machine = KvStateMachine::open(options).value();
  // Small tables are kept in memory, and so is what lies beside the store's own records: the value
  // is too large for the one and the other, and nothing makes it smaller.
  const std::string value = raftkit::test::noise(std::size_t{200} << 10);
  Command command = command_of(put_of("k", value));
  const std::vector<raftkit::Command> entries = {
      {{raftkit::Term{1}, raftkit::Index{1}},
       raftkit::Bytes::copy_of(command.SerializeAsString())}};
  std::vector<raftkit::Bytes> results(1);
  machine->apply(entries, entries.front().id, results);
  machine.reset();
  machine = KvStateMachine::open(options).value();  // now it is in a table
  Member member(*machine);
  (void)disk.take_readers();

  auto reply = member.range(range_of("k"));
  member.replica.next_read()({});

  const auto response = reply.get().response;
  REQUIRE(response.kvs_size() == 1);
  CHECK((response.kvs(0).value() == value));
  const auto readers = disk.take_readers();
  CHECK_FALSE(readers.empty());
  CHECK_FALSE(readers.contains(std::this_thread::get_id()));
}

}  // namespace kvstore::test
