// Every method that needs the cluster, at a member that does not get the cluster's answer.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "proto/election.pb.h"
#include "proto/lock.pb.h"
#include "rpc/status.hpp"

namespace kvstore::test::unconfirmed_test {

namespace {

namespace pb = etcdserverpb;
using raftkit::Errc;

constexpr std::int64_t kLease = 7;

struct CutOff : LoneServer {
  explicit CutOff(Errc code) : expected(to_status(raftkit::Error(code)).text) {
    must(machine.put("k", "v"));
    provide_lease(kLease);
  }

  template <class Response, class Request>
  void expect_refusal(const std::string& path, const Request& request) {
    CAPTURE(path);
    const auto asked = ask<Response>(path, request);
    CHECK(refusal_of(asked).text == expected);
    CHECK(asked->responses.empty());
  }

  std::string expected;
};

template <class Request>
Request of_the_lease() {
  Request request;
  request.set_id(kLease);
  return request;
}

template <class Request>
Request named() {
  Request request;
  request.set_name("name");
  return request;
}

pb::MemberAddRequest new_learner() {
  pb::MemberAddRequest request;
  request.add_peerurls("http://10.0.0.2:2380");
  request.set_islearner(true);
  return request;
}

}  // namespace

TEST_CASE("No method answers from a state that the cluster has not confirmed", "[kvstore][rpc]") {
  const Errc code = GENERATE(Errc::timed_out, Errc::no_leader, Errc::overloaded, Errc::stopped);
  CutOff server(code);
  server.read_failure = code;
  pb::MemberListRequest members;
  members.set_linearizable(true);

  for (const auto& range : {range_of("k"), range_of("k", "l"), range_of("k", "", 2)}) {
    server.expect_refusal<RangeResponse>("/etcdserverpb.KV/Range", range);
    server.expect_refusal<TxnResponse, TxnRequest>("/etcdserverpb.KV/Txn", Txn().then(range));
  }
  server.expect_refusal<pb::LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases",
                                                 pb::LeaseLeasesRequest());
  server.expect_refusal<pb::LeaseTimeToLiveResponse>("/etcdserverpb.Lease/LeaseTimeToLive",
                                                     of_the_lease<pb::LeaseTimeToLiveRequest>());
  server.expect_refusal<pb::LeaseKeepAliveResponse>("/etcdserverpb.Lease/LeaseKeepAlive",
                                                    of_the_lease<pb::LeaseKeepAliveRequest>());
  server.expect_refusal<pb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm", pb::AlarmRequest());
  server.expect_refusal<pb::MemberListResponse>("/etcdserverpb.Cluster/MemberList", members);
  server.expect_refusal<pb::MemberAddResponse>("/etcdserverpb.Cluster/MemberAdd", new_learner());
  server.expect_refusal<v3electionpb::LeaderResponse>("/v3electionpb.Election/Leader",
                                                      named<v3electionpb::LeaderRequest>());
}

TEST_CASE("No method repeats a write whose outcome is unknown, or hides that", "[kvstore][rpc]") {
  const Errc code = GENERATE(Errc::commit_unknown, Errc::no_leader);
  CutOff server(code);
  server.write_failure = code;
  pb::AlarmRequest alarm;
  alarm.set_action(pb::AlarmRequest::ACTIVATE);
  alarm.set_alarm(pb::NOSPACE);
  v3lockpb::UnlockRequest unlock;
  unlock.set_key("k");

  server.expect_refusal<PutResponse>("/etcdserverpb.KV/Put", put_of("k"));
  server.expect_refusal<DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", delete_of("k"));
  server.expect_refusal<TxnResponse, TxnRequest>("/etcdserverpb.KV/Txn", Txn().then(put_of("k")));
  server.expect_refusal<CompactionResponse>("/etcdserverpb.KV/Compact", compaction_at(2));
  server.expect_refusal<LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", grant_of(8));
  server.expect_refusal<LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke",
                                             of_the_lease<pb::LeaseRevokeRequest>());
  server.expect_refusal<pb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm", alarm);
  server.expect_refusal<pb::MemberAddResponse>("/etcdserverpb.Cluster/MemberAdd", new_learner());
  server.expect_refusal<v3lockpb::UnlockResponse>("/v3lockpb.Lock/Unlock", unlock);

  CHECK(server.failed_writes == 9);
}

}  // namespace kvstore::test::unconfirmed_test
