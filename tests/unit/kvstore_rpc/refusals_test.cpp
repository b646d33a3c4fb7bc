// Requests that are refused, and what the cluster is spared by that.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "rpc/alarms.hpp"
#include "rpc/status.hpp"

namespace kvstore::test::refusals_test {

namespace {

namespace pb = etcdserverpb;
using kvstore::Status;
using kvstore::StatusCode;
using raftkit::Errc;
using raftkit::NodeId;

/// Bytes that are no protobuf message.
struct Garbage {
  // NOLINTNEXTLINE(readability-identifier-naming): protobuf's name
  [[nodiscard]] static std::string SerializeAsString() { return "\xff\xff\xff"; }
};

/// The leader among the voters 1 and 2.
struct Leader : LoneServer {
  Leader() {
    auto members = std::make_shared<raftkit::Membership>();
    members->voters = {NodeId{1}, NodeId{2}};
    now.membership = members;
  }
  void raise(std::uint64_t member, pb::AlarmType kind) const {
    propose_alarm(context(), pb::AlarmRequest::ACTIVATE, {member, kind}, [] {});
  }
  template <class Response, class Request>
  Status outcome(const std::string& method, const Request& request) {
    return refusal_of(ask<Response>("/etcdserverpb." + method, request));
  }
};

}  // namespace

TEST_CASE("A request without a key is refused before the cluster is asked", "[kvstore][rpc]") {
  Leader server;
  server.read_failure = server.write_failure = Errc::no_leader;
  const Status no_key = {StatusCode::invalid_argument, "etcdserver: key is not provided"};

  CHECK(server.outcome<pb::RangeResponse>("KV/Range", pb::RangeRequest()) == no_key);
  CHECK(server.outcome<pb::PutResponse>("KV/Put", pb::PutRequest()) == no_key);
  CHECK(server.outcome<pb::DeleteRangeResponse>("KV/DeleteRange", pb::DeleteRangeRequest()) ==
        no_key);
  CHECK(server.failed_writes == 0);
}

TEST_CASE("Bytes that are no request end their call", "[kvstore][rpc]") {
  const std::string method = GENERATE("KV/Txn", "Watch/Watch", "Lease/LeaseKeepAlive");
  Leader server;
  const auto call = server.ask<pb::WatchResponse>("/etcdserverpb." + method, Garbage());

  CHECK(server.refusal_of(call).code == StatusCode::internal);
  CHECK(call->responses.empty());
}

TEST_CASE("A member that CORRUPT names does not carry out what it refuses", "[kvstore][rpc]") {
  Leader server;
  server.raise(1, pb::CORRUPT);
  server.write_failure = Errc::no_leader;
  pb::LeaseGrantRequest grant;
  grant.set_ttl(60);
  pb::WatchRequest watch;
  watch.mutable_create_request()->set_key("k");

  CHECK(server.outcome<pb::LeaseGrantResponse>("Lease/LeaseGrant", grant).code ==
        StatusCode::data_loss);
  CHECK(server.failed_writes == 0);
  CHECK(server.ask<pb::WatchResponse>("/etcdserverpb.Watch/Watch", watch)->handler == nullptr);
}

TEST_CASE("A leader that CORRUPT names stays if it names all voters", "[kvstore][rpc]") {
  Leader server;
  server.raise(1, pb::CORRUPT);
  server.raise(2, pb::CORRUPT);
  server.quarantine.tick();
  CHECK(server.transfers.empty());
}

TEST_CASE("Only the leader ends a removed member's alarm, and only CORRUPT", "[kvstore][rpc]") {
  Leader server;
  server.raise(7, pb::CORRUPT);
  server.raise(7, pb::NOSPACE);

  server.now.role = raftkit::Role::follower;
  server.quarantine.tick();
  CHECK((*server.machine).alarms().size() == 2);
  server.now.role = raftkit::Role::leader;
  server.quarantine.tick();
  CHECK((*server.machine).alarms() == mvcc::Alarms{{7, pb::NOSPACE}});
}

TEST_CASE("A leader that is asked to move to itself stays", "[kvstore][rpc]") {
  Leader server;
  pb::MoveLeaderRequest request;
  request.set_targetid(1);

  CHECK(server.outcome<pb::MoveLeaderResponse>("Maintenance/MoveLeader", request).is_ok());
  CHECK(server.transfers.empty());
}

TEST_CASE("The status of a member without a leader says so", "[kvstore][rpc]") {
  Leader server;
  server.now.leader.reset();
  const auto status = server.wait_for(
      server.ask<pb::StatusResponse>("/etcdserverpb.Maintenance/Status", pb::StatusRequest()));

  CHECK(status.leader() == 0);
  REQUIRE(status.errors_size() == 1);
  CHECK(status.errors(0) == "etcdserver: no leader");
}

TEST_CASE("A full device and damaged data have codes of their own", "[kvstore][rpc]") {
  CHECK(to_status(raftkit::Error(Errc::out_of_space, "")).code == StatusCode::resource_exhausted);
  CHECK(to_status(raftkit::Error(Errc::corrupt_data, "")).code == StatusCode::data_loss);
}

}  // namespace kvstore::test::refusals_test
