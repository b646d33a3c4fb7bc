// Calls at a member that has no leader, or that the alarm CORRUPT names.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "proto/election.pb.h"
#include "proto/lock.pb.h"
#include "rpc/alarms.hpp"

namespace kvstore::test::guards_test {

namespace {

namespace pb = etcdserverpb;
using namespace std::chrono_literals;
using Clock = LeaderAbsence::Clock;

const Status kLeaderless = {StatusCode::unavailable, "etcdserver: no leader"};
const Status kCorrupt = {StatusCode::data_loss, "etcdserver: corrupt cluster"};

/// One call of each kind that can last for ever.
class LastingCalls {
 public:
  explicit LastingCalls(LoneServer& server) {
    pb::WatchRequest watch;
    watch.mutable_create_request()->set_key("k");
    pb::LeaseKeepAliveRequest renewal;
    renewal.set_id(1);
    v3electionpb::LeaderRequest election;
    election.set_name("post");
    v3lockpb::LockRequest lock;
    lock.set_name("held");
    lock.set_lease(1);
    keep(server.ask<pb::WatchResponse>("/etcdserverpb.Watch/Watch", watch));
    keep(server.ask<pb::LeaseKeepAliveResponse>("/etcdserverpb.Lease/LeaseKeepAlive", renewal));
    keep(server.ask<v3electionpb::LeaderResponse>("/v3electionpb.Election/Observe", election));
    keep(server.ask<v3lockpb::LockResponse>("/v3lockpb.Lock/Lock", lock));
  }
  LastingCalls(const LastingCalls&) = delete;
  LastingCalls& operator=(const LastingCalls&) = delete;
  LastingCalls(LastingCalls&&) = delete;
  LastingCalls& operator=(LastingCalls&&) = delete;
  ~LastingCalls() {
    for (const auto& leave : leaves_)
      leave();
  }

  /// How many have ended, with this text if one is given.
  [[nodiscard]] int ended(const std::string& text = "") const {
    int count = 0;
    for (const std::optional<Status>* status : statuses_)
      count += status->has_value() && (text.empty() || (*status)->text == text) ? 1 : 0;
    return count;
  }

 private:
  template <class Response>
  void keep(const std::shared_ptr<Asked<Response>>& asked) {
    statuses_.push_back(&asked->status);
    leaves_.emplace_back([asked] { asked->go_away(); });
  }

  std::vector<const std::optional<Status>*> statuses_;
  std::vector<std::function<void()>> leaves_;
};

struct Prepared : LoneServer {
  Prepared() {
    provide_lease(1);
    must(machine.put("held/2", ""));
    context().leader_absence->set(true, Clock::now());
    set_voters(4);
  }
  void set_voters(std::uint64_t count) {
    auto members = std::make_shared<raftkit::Membership>();
    for (std::uint64_t id = 1; id <= count; ++id)
      members->voters.emplace_back(id);
    now.membership = members;
  }
  void lose_leader(Clock::time_point when) {
    now.leader.reset();
    context().leader_absence->set(false, when);
  }
  void set_alarm(pb::AlarmRequest::AlarmAction action, std::uint64_t member) const {
    propose_alarm(context(), action, {member, pb::CORRUPT}, [] {});
  }
  Status range() { return refusal_of(ask<RangeResponse>("/etcdserverpb.KV/Range", range_of("k"))); }
};

}  // namespace

TEST_CASE("Calls that require a leader outlast an election, and end when there is none for long",
          "[kvstore][rpc]") {
  Prepared server;
  server.requires_leader = true;
  const auto lost = Clock::now() + 1h;  // so that no real time passes
  server.lose_leader(lost);

  const LastingCalls calls(server);
  server.required_leader.tick(lost + 2999ms);
  CHECK(calls.ended() == 0);
  server.required_leader.tick(lost + 3s);
  CHECK(calls.ended(kLeaderless.text) == 4);
}

TEST_CASE("A member without a leader refuses requests that require one, and later streams too",
          "[kvstore][rpc]") {
  Prepared server;
  server.requires_leader = true;
  server.lose_leader(Clock::now() - 1s);
  server.lose_leader(Clock::now());  // a campaign is no news of a leader
  CHECK(server.range() == kLeaderless);

  server.context().leader_absence->set(true, Clock::now());
  server.lose_leader(Clock::now() - 3s);
  CHECK(LastingCalls(server).ended(kLeaderless.text) == 4);
}

TEST_CASE("Calls that require a leader end at a member that cannot follow the log for long",
          "[kvstore][rpc]") {
  Prepared server;
  server.requires_leader = true;
  const LastingCalls calls(server);
  const auto begin = Clock::now();
  server.required_leader.tick(begin);
  (GENERATE(true, false) ? server.now.log_full : server.now.stalled) = true;

  server.required_leader.tick(begin + 9s);
  CHECK(calls.ended() == 0);
  server.required_leader.tick(begin + 10s);
  CHECK(calls.ended(kLeaderless.text) == 4);
}

TEST_CASE("Calls that do not require a leader go on without one", "[kvstore][rpc]") {
  Prepared server;
  server.lose_leader(Clock::now() - 1h);
  const LastingCalls calls(server);
  server.required_leader.tick(Clock::now());
  CHECK(calls.ended() == 0);
}

TEST_CASE("The member that CORRUPT names serves operators alone, until the alarm ends",
          "[kvstore][rpc]") {
  Prepared server;
  const LastingCalls calls(server);
  server.run_until([&] { return server.watch_count() == 3; });
  server.set_alarm(pb::AlarmRequest::ACTIVATE, 2);
  server.quarantine.tick();
  CHECK(server.range().is_ok());
  CHECK(calls.ended() == 0);

  server.set_alarm(pb::AlarmRequest::ACTIVATE, 1);
  CHECK(server.range() == kCorrupt);
  CHECK(LastingCalls(server).ended(kCorrupt.text) == 4);
  server.quarantine.tick();
  server.run_until([&] { return calls.ended(kCorrupt.text) == 4; });
  CHECK(server
            .refusal_of(server.ask<pb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                                       pb::StatusRequest()))
            .is_ok());

  server.set_alarm(pb::AlarmRequest::DEACTIVATE, 1);
  CHECK(server.range().is_ok());
}

TEST_CASE("A lock call that the alarm ends leaves no key in the queue", "[kvstore][rpc]") {
  Prepared server;
  {
    const LastingCalls calls(server);
    server.run_until([&] { return server.watch_count() == 3; });
    server.set_alarm(pb::AlarmRequest::ACTIVATE, 1);
  }
  CHECK(server.machine.read(range_of("held/1"))->kvs().empty());
}

TEST_CASE("The leader ends the alarm CORRUPT of a member that was removed", "[kvstore][rpc]") {
  Prepared server;
  for (const std::uint64_t member : {0U, 3U, 4U})
    server.set_alarm(pb::AlarmRequest::ACTIVATE, member);
  server.set_voters(3);
  server.quarantine.tick();
  CHECK((*server.machine).alarms() == mvcc::Alarms{{0, pb::CORRUPT}, {3, pb::CORRUPT}});
}

TEST_CASE("An alarm without a kind is not raised", "[kvstore][rpc]") {
  Prepared server;
  pb::AlarmRequest request;
  request.set_action(pb::AlarmRequest::ACTIVATE);
  CHECK(server.wait_for(server.ask<pb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm", request))
            .alarms()
            .empty());
  CHECK((*server.machine).alarms().empty());
}

TEST_CASE("A leader that CORRUPT names offers its place to each sound voter in turn",
          "[kvstore][rpc]") {
  using raftkit::NodeId;
  Prepared server;
  server.set_alarm(pb::AlarmRequest::ACTIVATE, 3);
  server.quarantine.tick();
  CHECK(server.transfers.empty());

  server.set_alarm(pb::AlarmRequest::ACTIVATE, 1);
  server.quarantine.tick();
  server.quarantine.tick();
  server.now.role = raftkit::Role::follower;
  server.quarantine.tick();

  CHECK(server.transfers == std::vector{NodeId{2}, NodeId{4}});
}

TEST_CASE("A leader that CORRUPT names does not offer its place to a witness", "[kvstore][rpc]") {
  using raftkit::NodeId;
  Prepared server;
  auto members = std::make_shared<raftkit::Membership>(*server.now.membership);
  members->members = {{.id = NodeId{2}, .is_witness = true}};
  server.now.membership = members;

  server.set_alarm(pb::AlarmRequest::ACTIVATE, 1);
  server.quarantine.tick();
  server.quarantine.tick();

  CHECK(server.transfers == std::vector{NodeId{3}, NodeId{4}});
}

TEST_CASE("A client with a user name is told that authentication is off", "[kvstore][rpc]") {
  LoneServer server;
  CHECK(server.refusal_of(server.ask<pb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate",
                                                               pb::AuthenticateRequest())) ==
        Status{StatusCode::failed_precondition, "etcdserver: authentication is not enabled"});
  CHECK_FALSE(server
                  .wait_for(server.ask<pb::AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus",
                                                               pb::AuthStatusRequest()))
                  .enabled());
}

TEST_CASE("A learner says in its status that it is one", "[kvstore][rpc]") {
  LoneServer server;
  const auto is_learner = [&] {
    return server
        .wait_for(
            server.ask<pb::StatusResponse>("/etcdserverpb.Maintenance/Status", pb::StatusRequest()))
        .islearner();
  };
  CHECK_FALSE(is_learner());
  auto members = std::make_shared<raftkit::Membership>();
  members->learners = {server.now.id};
  server.now.membership = members;
  CHECK(is_learner());
}

}  // namespace kvstore::test::guards_test
