// Permission checks whose outcome depends on when a change is applied.
#include <map>
#include <set>
#include <string>

#include <catch2/catch.hpp>

#include "guarded_server.hpp"
#include "proto/lock.pb.h"
#include "rpc/status.hpp"
#include "support/log_lines.hpp"

namespace kvstore::test::auth_test {

namespace pb = etcdserverpb;

TEST_CASE("Only the listed methods admit more callers than root", "[kvstore][auth]") {
  GuardedServer server;
  std::map<Rule, std::set<std::string>> by_rule;

  server.methods().for_each([&](const std::string& path, const Method& method) {
    by_rule[method.rule].insert(path.substr(path.rfind('/') + 1));
  });

  using Names = std::set<std::string>;
  CHECK(by_rule[Rule::anyone] == Names{"Authenticate", "AuthStatus"});
  CHECK(by_rule[Rule::user] == Names{"Alarm",
                                     "LeaseGrant",
                                     "LeaseKeepAlive",
                                     "LeaseLeases",
                                     "LeaseRevoke",
                                     "LeaseTimeToLive",
                                     "RoleGet",
                                     "Status",
                                     "UserGet"});
  // Each of these has a handler that judges the caller. cluster/auth_guards tests that it does.
  CHECK(by_rule[Rule::by_request] == Names{"Campaign",
                                           "DeleteRange",
                                           "Leader",
                                           "Lock",
                                           "MemberList",
                                           "Observe",
                                           "Proclaim",
                                           "Put",
                                           "Range",
                                           "RangeStream",
                                           "Resign",
                                           "Txn",
                                           "Unlock",
                                           "Watch"});
}

TEST_CASE("A write that is proposed before a revocation and applied after it is refused",
          "[kvstore][auth]") {
  GuardedServer server;
  const std::int64_t revision = server.machine.view()->revision();
  Status expected = kDenied;
  SECTION("the permission is revoked") {
    server.before_next_proposal = [&] { server.revoke("a/", "a0"); };
  }
  SECTION("the password is changed") {
    server.before_next_proposal = [&] { server.remove_password("ann"); };
    expected = kBadToken;
  }

  CHECK(server.refusal_of(server.ask_put(put_of("a/1"))) == expected);
  CHECK(server.machine.view()->revision() == revision);
}

TEST_CASE("A refused write costs no log entry and raises no alarm", "[kvstore][auth]") {
  GuardedServer server;
  server.context().quota = std::make_shared<Quota>(1);
  const int proposals = server.proposals;

  CHECK(server.refusal_of(server.ask_put(put_of("b"))) == kDenied);
  server.token = "";
  CHECK(server.refusal_of(server.ask_put(put_of("a/1"))) == kNoIdentity);
  CHECK(server.proposals == proposals);
}

TEST_CASE("A lagging member catches up before it refuses a request", "[kvstore][auth]") {
  GuardedServer server;
  server.before_next_round = [&] { server.grant("b", ""); };
  RangeRequest read = range_of("b");
  read.set_serializable(true);
  SECTION("a write") {
    CHECK(server.refusal_of(server.ask_put(put_of("b"))).is_ok());
  }
  SECTION("a serializable read") {
    CHECK(server.refusal_of(server.ask_range(read)).is_ok());
  }
  SECTION("a watch") {
    const auto watch = server.ask_watch("b");
    CHECK_FALSE(watch->responses.at(0).canceled());
    watch->go_away();
  }
}

TEST_CASE("A lagging member catches up before it allows a linearizable request",
          "[kvstore][auth]") {
  GuardedServer server;
  server.apply(command_of(grant_of(7)));
  server.apply(command_of(put_of("a/1", "cached", 7)));
  (void)server.wait_for(server.ask_range(range_of("a/1")));
  server.before_next_round = [&] { server.revoke("a/", "a0"); };
  SECTION("a read") {
    CHECK(server.refusal_of(server.ask_range(range_of("a/1"))) == kDenied);
  }
  SECTION("a watch") {
    const auto watch = server.ask_watch("a/1");
    CHECK(watch->responses.at(0).cancel_reason() ==
          "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
    watch->go_away();
  }
  SECTION("a renewal") {
    pb::LeaseKeepAliveRequest request;
    request.set_id(7);
    const auto renewal =
        server.ask<pb::LeaseKeepAliveResponse>("/etcdserverpb.Lease/LeaseKeepAlive", request);
    CHECK(server.refusal_of(renewal) == kDenied);
    renewal->go_away();
  }
}

TEST_CASE("A token works at a member that has not yet applied the enabling", "[kvstore][auth]") {
  GuardedServer ahead;
  LoneServer lagging;
  lagging.token = ahead.token;
  lagging.before_next_round = [&] {
    must(lagging.machine.restore(ahead.machine.capture(), ahead.machine.applied()));
  };

  const auto put = lagging.ask<PutResponse>("/etcdserverpb.KV/Put", put_of("a/1"));

  CHECK(lagging.refusal_of(put).is_ok());
  CHECK((*lagging.machine).policy()->is_enabled());
}

TEST_CASE("A malformed token is refused without a quorum", "[kvstore][auth]") {
  GuardedServer server;
  server.read_failure = raftkit::Errc::no_leader;
  server.token = "abcdefghijklmnop.999999999";

  CHECK(server.refusal_of(server.ask_put(put_of("a/1"))) == kBadToken);
  CHECK(server.refusal_of(server.ask_range(range_of("a/1"))) == kBadToken);
  CHECK(server.refusal_of(server.ask<pb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                                         pb::StatusRequest())) == kBadToken);
}

TEST_CASE("A watch ends before the first event that follows a revocation", "[kvstore][auth]") {
  GuardedServer server;
  const auto watch = server.ask_watch("a/", "a0");

  SECTION("the permission is revoked") {
    server.revoke("a/", "a0");
  }
  SECTION("the password is changed") {
    server.remove_password("ann");
  }
  server.apply(command_of(put_of("a/secret")));

  CHECK(server.refusal_of(watch).code == StatusCode::unavailable);
  CHECK(watch->responses.size() == 1);
  watch->go_away();
}

TEST_CASE("An idle watch ends at the next tick, but only if it needs what was revoked",
          "[kvstore][auth]") {
  GuardedServer server;
  server.grant("b", "");
  const auto kept = server.ask_watch("a/1");
  const auto ended = server.ask_watch("b");

  server.revoke("b", "");
  server.remove_password("root");
  server.access_guard.tick();

  CHECK_FALSE(kept->status);
  CHECK(ended->status.value_or(Status{}).code == StatusCode::unavailable);
  kept->go_away();
  ended->go_away();
}

TEST_CASE("A lock that its caller may not use leaves no lease behind", "[kvstore][auth]") {
  GuardedServer server;
  v3lockpb::LockRequest request;
  request.set_name("b");

  const auto lock = server.ask<v3lockpb::LockResponse>("/v3lockpb.Lock/Lock", request);

  CHECK(server.refusal_of(lock) == Status{StatusCode::unknown, kDenied.text});
  CHECK(server.machine.view()->position().lease_count == 0);
  lock->go_away();
}

TEST_CASE("A waiter whose password changes leaves the queue of its lock", "[kvstore][auth]") {
  GuardedServer server;
  server.provide_lease(7);
  server.apply(command_of(put_of("a/lock/holder")));
  v3lockpb::LockRequest request;
  request.set_name("a/lock");
  request.set_lease(7);
  const auto lock = server.ask<v3lockpb::LockResponse>("/v3lockpb.Lock/Lock", request);
  server.run_until([&] { return server.watch_count() == 1; });
  REQUIRE(server.machine.read(range_of("a/lock/7")).value().count() == 1);

  server.remove_password("ann");
  server.access_guard.tick();

  CHECK(server.refusal_of(lock).code == StatusCode::unavailable);
  CHECK(server.machine.read(range_of("a/lock/7")).value().count() == 0);
  lock->go_away();
}

TEST_CASE("A new watcher waits for a leader instead of ending its stream", "[kvstore][auth]") {
  GuardedServer server;
  server.read_failure = raftkit::Errc::no_leader;
  pb::WatchRequest request;
  request.mutable_create_request()->set_key("a/1");
  const auto watch = server.ask<pb::WatchResponse>("/etcdserverpb.Watch/Watch", request);

  server.read_failure = {};
  server.run_until([&] { return !watch->responses.empty() || watch->status; });

  CHECK_FALSE(watch->status);
  watch->go_away();
}

TEST_CASE("Only the first 72 bytes of a password count, unless it has a NUL byte",
          "[kvstore][auth]") {
  GuardedServer server;
  const std::string name(72, 'n');
  server.token = server.log_in("root");
  server.add_user(name);

  CHECK(server.refusal_of(server.ask_login(name, name + std::string(1 << 20, 'x'))).is_ok());
  CHECK_FALSE(server.refusal_of(server.ask_login(name, name + 'x' + '\0')).is_ok());
}

TEST_CASE("A lease expires although authentication is enabled", "[kvstore][auth]") {
  GuardedServer server;
  server.provide_lease(7);
  server.apply(command_of(put_of("b", "", 7)));

  server.advance(std::chrono::seconds(120));

  CHECK(server.machine.view()->position().lease_count == 0);
}

TEST_CASE("A login fails if the password changes while it is being hashed", "[kvstore][auth]") {
  GuardedServer server;
  // One handler passes the login to the worker, and only a later one takes its result.
  server.finish_handlers();
  const auto login = server.ask_login("root", "root");
  server.run_one_handler();

  server.remove_password("root");

  CHECK(server.refusal_of(login).text ==
        "etcdserver: authentication failed, invalid user ID or password");
}

TEST_CASE("Disabling is logged even if authentication is enabled again before the next tick",
          "[kvstore][auth]") {
  GuardedServer server;
  const auto log = std::make_shared<raftkit::test::Lines>();
  server.access_guard.tick();
  server.context().log = log;
  AuthChange change;
  change.mutable_disable();
  server.apply(change);
  change.set_enable("another secret");
  server.apply(change);

  server.access_guard.tick();

  CHECK(log->contain(
      "auth_disabled: authentication was disabled, which gives every client full access"));
  CHECK(log->contain("auth_enabled: authentication is enabled"));
}

TEST_CASE("Every request error has a status of its own", "[kvstore][auth]") {
  for (int error = 1; error <= static_cast<int>(RequestError::rollback_with_auth); ++error)
    CHECK(to_status(static_cast<RequestError>(error)).code != StatusCode::unknown);
}

}  // namespace kvstore::test::auth_test
