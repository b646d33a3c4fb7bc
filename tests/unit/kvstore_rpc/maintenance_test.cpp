// What clients ask about the members themselves.
#include <catch2/catch.hpp>

#include "member.hpp"

namespace kvstore::test {

using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmResponse;

namespace {

auto ask(Member& member,
         AlarmRequest::AlarmAction action,
         etcdserverpb::AlarmType alarm = etcdserverpb::NONE) {
  AlarmRequest request;
  request.set_action(action);
  request.set_memberid(1);
  request.set_alarm(alarm);
  return member.call<AlarmResponse>(
      *member.maintenance, &etcdserverpb::Maintenance::Stub::Alarm, request);
}

Reply<AlarmResponse> list(Member& member) {
  auto reply = ask(member, AlarmRequest::GET);
  member.replica.next_read()({});
  return reply.get();
}

Reply<AlarmResponse> change(Member& member, Machine& machine, AlarmRequest::AlarmAction action) {
  auto reply = ask(member, action, etcdserverpb::NOSPACE);
  member.carry_out(machine);
  return reply.get();
}

}  // namespace

TEST_CASE("The list of alarms says what is wrong, and is empty if nothing is", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  const auto healthy = list(member);
  CHECK(healthy.status.ok());
  CHECK(healthy.response.alarms().empty());

  member.replica.set([](raftkit::NodeStatus& status) { status.log_full = true; });
  const auto full = list(member);
  REQUIRE(full.response.alarms_size() == 1);
  CHECK(full.response.alarms(0).memberid() == 1);
  CHECK(full.response.alarms(0).alarm() == etcdserverpb::NOSPACE);
}

TEST_CASE("A client can raise an alarm, and end it", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  CHECK(change(member, machine, AlarmRequest::ACTIVATE).response.alarms_size() == 1);
  CHECK(list(member).response.alarms_size() == 1);

  CHECK(change(member, machine, AlarmRequest::DEACTIVATE).response.alarms_size() == 1);
  CHECK(list(member).response.alarms().empty());
  CHECK(change(member, machine, AlarmRequest::DEACTIVATE).response.alarms().empty());
}

TEST_CASE("A client cannot end an alarm whose cause is still there", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  member.replica.set([](raftkit::NodeStatus& status) { status.log_full = true; });
  CHECK(change(member, machine, AlarmRequest::DEACTIVATE).status.error_code() ==
        grpc::StatusCode::FAILED_PRECONDITION);
}

TEST_CASE("No alarm is raised that some member would not understand", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  raftkit::Membership membership;
  membership.members.push_back({raftkit::NodeId{1}, "old", {}, raftkit::StoreId{1}, {}});
  member.replica.set([&](raftkit::NodeStatus& status) {
    status.membership = std::make_shared<const raftkit::Membership>(membership);
  });
  const auto refused = ask(member, AlarmRequest::ACTIVATE, etcdserverpb::NOSPACE).get().status;
  CHECK(refused.error_code() == grpc::StatusCode::UNAVAILABLE);
  CHECK(refused.error_message() == "etcdserver: not capable");
}

namespace {

grpc::Status move_leader(Member& member, std::uint64_t target) {
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(target);
  return member
      .call<etcdserverpb::MoveLeaderResponse>(
          *member.maintenance, &etcdserverpb::Maintenance::Stub::MoveLeader, request)
      .get()
      .status;
}

/// Member 1 leads 2 and the learner 3.
void lead(Member& member) {
  raftkit::Membership membership;
  membership.voters = {raftkit::NodeId{1}, raftkit::NodeId{2}};
  membership.learners = {raftkit::NodeId{3}};
  member.replica.set([&](raftkit::NodeStatus& status) {
    status.leader = status.id;
    status.membership = std::make_shared<const raftkit::Membership>(membership);
  });
}

}  // namespace

TEST_CASE("Only the leader can be told to hand over, and only to a voter", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  CHECK(move_leader(member, 2).error_message() == "etcdserver: not leader");

  lead(member);
  CHECK(move_leader(member, 1).ok());
  CHECK(move_leader(member, 2).ok());
  CHECK(member.replica.transferred_to() == raftkit::NodeId{2});
  for (const std::uint64_t nobody : {0U, 3U, 4U}) {
    CHECK(move_leader(member, nobody).error_message() == "etcdserver: bad leader transferee");
  }
}

TEST_CASE("Hash is of all that is there, and the same however it is stored", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  must(machine.put("k", "v"));
  const auto hash = [&] {
    return member
        .call<etcdserverpb::HashResponse>(
            *member.maintenance, &etcdserverpb::Maintenance::Stub::Hash, {})
        .get()
        .response;
  };
  const auto before = hash();
  CHECK(before.header().revision() == 2);

  const auto defragmented =
      member
          .call<etcdserverpb::DefragmentResponse>(
              *member.maintenance, &etcdserverpb::Maintenance::Stub::Defragment, {})
          .get();
  CHECK(defragmented.status.ok());
  CHECK_FALSE(defragmented.response.has_header());
  CHECK(hash().hash() == before.hash());
  must(machine.put("k", "v"));
  CHECK(hash().hash() != before.hash());
}

TEST_CASE("Names that are not UTF-8 do not spoil the list of members", "[kvstore][rpc]") {
  Machine machine;
  Member member(*machine);
  raftkit::Membership membership;
  membership.members.push_back({raftkit::NodeId{1}, "No\xebl", {}, {}, {}});
  membership.members.push_back({raftkit::NodeId{2}, "No\xc3\xabl", {}, {}, {}});
  member.replica.set([&](raftkit::NodeStatus& status) {
    status.membership = std::make_shared<const raftkit::Membership>(membership);
  });

  const auto list =
      member
          .call<etcdserverpb::MemberListResponse>(*member.cluster,
                                                  &etcdserverpb::Cluster::Stub::MemberList,
                                                  etcdserverpb::MemberListRequest())
          .get();

  REQUIRE(list.response.members_size() == 2);
  CHECK(list.response.members(0).name() == "No?l");
  CHECK(list.response.members(1).name() == "No\xc3\xabl");
}

}  // namespace kvstore::test
