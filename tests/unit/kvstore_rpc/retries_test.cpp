// What a client is told about a request that failed: whether it may have happened.
#include <catch2/catch.hpp>

#include "member.hpp"
#include "state_machine/limits.hpp"

namespace kvstore::test {

using raftkit::Errc;

namespace {

struct Outcome {
  Errc error;
  grpc::StatusCode code;
  std::string text;
};

}  // namespace

TEST_CASE("A write that may yet happen is told from one that never will", "[kvstore][rpc]") {
  const auto outcome = GENERATE(
      Outcome{Errc::commit_unknown, grpc::StatusCode::UNAVAILABLE, "etcdserver: request timed out"},
      Outcome{Errc::proposal_dropped, grpc::StatusCode::UNAVAILABLE, "etcdserver: leader changed"},
      Outcome{Errc::no_leader, grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"},
      Outcome{Errc::stopped, grpc::StatusCode::UNAVAILABLE, "etcdserver: server stopped"},
      Outcome{
          Errc::overloaded, grpc::StatusCode::RESOURCE_EXHAUSTED, "etcdserver: too many requests"},
      Outcome{Errc::command_too_large,
              grpc::StatusCode::INVALID_ARGUMENT,
              "etcdserver: request is too large"});
  Machine machine;
  Member member(*machine);

  auto reply = member.put(put_of("k", "v"));
  member.replica.next_proposal().done(outcome.error, {});

  const grpc::Status status = reply.get().status;
  CHECK(status.error_code() == outcome.code);
  CHECK(status.error_message() == outcome.text);
}

TEST_CASE("A write that waits for room on the device is answered with the cause",
          "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  const bool is_full = GENERATE(true, false);
  member.replica.set([&](raftkit::NodeStatus& status) { status.log_full = is_full; });

  auto reply = member.put(put_of("k", "v"));
  member.replica.next_proposal().done(Errc::commit_unknown, {});

  const grpc::Status status = reply.get().status;
  CHECK(status.error_code() == grpc::StatusCode::UNAVAILABLE);
  CHECK(status.error_message().find("etcdserver: request timed out") == 0);
  CHECK((status.error_message().find("no disk space for the Raft log") != std::string::npos) ==
        is_full);
}

TEST_CASE("A write is answered with what applying it gave", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  PutRequest request = put_of("k", "v");
  // The second one is so large that its answer is made elsewhere.
  const std::string before = GENERATE(std::string("old"), std::string(100'000, 'x'));
  must(machine.put("k", before));
  request.set_prev_kv(true);

  auto reply = member.put(request);
  auto proposal = member.replica.next_proposal();
  Command command;
  REQUIRE(parse(proposal.command.span(), command));
  proposal.done({}, {raftkit::Index{1}, machine.apply({command}).front()});

  const auto answered = reply.get();
  REQUIRE(answered.status.ok());
  CHECK(answered.response.prev_kv().value() == before);
  CHECK(answered.response.header().member_id() == 1);
  CHECK(answered.response.header().revision() == machine.view()->revision());
}

TEST_CASE("An answer names cluster, member and term", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  member.replica.set([](raftkit::NodeStatus& status) {
    status.cluster = raftkit::ClusterId{7};
    status.term = raftkit::Term{5};
  });
  RangeRequest request = range_of("k");
  request.set_serializable(true);

  const auto header = member.range(request).get().response.header();

  CHECK(header.cluster_id() == 7);
  CHECK(header.member_id() == 1);
  CHECK(header.raft_term() == 5);
}

TEST_CASE("A read that the cluster did not confirm says nothing about the store",
          "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  must(machine.put("k", "v"));

  auto reply = member.range(range_of("k"));
  member.replica.next_read()(Errc::timed_out);

  const auto answered = reply.get();
  CHECK(answered.status.error_code() == grpc::StatusCode::UNAVAILABLE);
  CHECK(answered.response.kvs().empty());
}

TEST_CASE("Deletions and transactions are proposed with the limits that all members know",
          "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  const auto members = std::make_shared<raftkit::Membership>();
  members->members.emplace_back().attributes[kLevelAttribute] = "1";
  member.replica.set([&](raftkit::NodeStatus& status) { status.membership = members; });
  const auto limits_for = [&](const auto& reply) {
    const auto proposal = member.replica.next_proposal();
    proposal.done(Errc::proposal_dropped, {});
    reply.wait();
    Command command;
    REQUIRE(parse(proposal.command.span(), command));
    return command.limits();
  };
  const DeleteRangeRequest deletion = delete_of("a", "z");
  TxnRequest transaction;
  set(*transaction.add_success(), deletion);

  CHECK(limits_for(member.call(*member.kv, &etcdserverpb::KV::Stub::DeleteRange, deletion)) == 1);
  CHECK(limits_for(member.txn(transaction)) == 1);
}

}  // namespace kvstore::test
