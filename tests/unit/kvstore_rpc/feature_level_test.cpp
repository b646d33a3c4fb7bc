// What clients can do while members are late or older, and how an operator ends a hold.
#include "maintenance/feature_level.hpp"

#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "rpc/version.hpp"

namespace kvstore::test::feature_level_test {

namespace {

namespace pb = etcdserverpb;

const Status kNotCapable = {StatusCode::unavailable, "etcdserver: not capable"};
constexpr const char* kNotStarted = nullptr;
constexpr const char* kFirstRelease = "";

/// What each member has published.
void set_members(LoneServer& server, std::initializer_list<const char*> levels) {
  auto members = std::make_shared<raftkit::Membership>();
  for (const char* level : levels) {
    raftkit::Member& member = members->members.emplace_back();
    member.id = raftkit::NodeId{members->members.size()};
    members->voters.push_back(member.id);
    if (level == kNotStarted) continue;
    member.store = raftkit::StoreId{1};
    if (*level != '\0') member.attributes[kLevelAttribute] = level;
  }
  server.now.membership = members;
}

Status grant(LoneServer& server, std::int64_t id) {
  return server.refusal_of(
      server.ask<LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", grant_of(id)));
}

Status revoke(LoneServer& server, std::int64_t id) {
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  return server.refusal_of(
      server.ask<LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", request));
}

Status downgrade(LoneServer& server,
                 pb::DowngradeRequest::DowngradeAction action,
                 const std::string& version = "") {
  pb::DowngradeRequest request;
  request.set_action(action);
  request.set_version(version);
  return server.refusal_of(
      server.ask<pb::DowngradeResponse>("/etcdserverpb.Maintenance/Downgrade", request));
}

std::uint32_t level_after_check(LoneServer& server) {
  LevelRaiser(server.context()).check();
  return (*server.machine).feature_level().level;
}

}  // namespace

TEST_CASE("Leases work while a founder is late, and the log then says so", "[kvstore][level]") {
  LoneServer server;
  set_members(server, {"4", "4", kNotStarted});
  if (GENERATE(false, true)) CHECK(level_after_check(server) == 3);

  CHECK(grant(server, 7).is_ok());

  CHECK((*server.machine).feature_level().level == 3);
  CHECK(revoke(server, 7).is_ok());
  CHECK(revoke(server, 7).code == StatusCode::not_found);
}

TEST_CASE("A member that is added lowers nothing, whatever it publishes", "[kvstore][level]") {
  LoneServer server;
  set_members(server, {"4"});
  REQUIRE(level_after_check(server) == 4);
  REQUIRE(grant(server, 7).is_ok());

  set_members(server, {"4", GENERATE(kNotStarted, kFirstRelease)});

  CHECK(level_after_check(server) == 4);
  CHECK(grant(server, 8).is_ok());
  CHECK(revoke(server, 7).is_ok());
}

TEST_CASE("Beside a member of the first release no lease is granted, nor said to be missing",
          "[kvstore][level]") {
  LoneServer server;
  must(server.machine.grant(7));
  set_members(server, {"4", kFirstRelease, kNotStarted});
  CHECK(grant(server, 8) == kNotCapable);
  CHECK(revoke(server, 7) == kNotCapable);
  CHECK(level_after_check(server) == 0);
}

TEST_CASE("The level follows the oldest member of an upgrade", "[kvstore][level]") {
  LoneServer server;
  set_members(server, {"4", "4", "3"});
  CHECK(level_after_check(server) == 3);
  set_members(server, {"4", "4", "4"});
  server.read_failure = raftkit::Errc::timed_out;  // a hold may be in the log
  CHECK(level_after_check(server) == 3);
  server.read_failure = {};
  CHECK(level_after_check(server) == 4);
}

TEST_CASE("The hold of an older release lasts until it is cancelled", "[kvstore][level]") {
  LoneServer server;
  set_members(server, {"4"});
  REQUIRE(level_after_check(server) == 4);

  server.machine.apply({command_of(level_change(FeatureLevelChange::HOLD, 3))});
  CHECK(level_after_check(server) == 3);
  CHECK(grant(server, 7).is_ok());

  CHECK(downgrade(server, pb::DowngradeRequest::CANCEL).is_ok());
  CHECK(level_after_check(server) == 4);
}

TEST_CASE("No downgrade request lowers the level", "[kvstore][level]") {
  LoneServer server;
  set_members(server, {"4"});
  REQUIRE(level_after_check(server) == 4);

  for (const auto action : {pb::DowngradeRequest::VALIDATE, pb::DowngradeRequest::ENABLE})
    CHECK_THAT(downgrade(server, action, "3.4").text, Catch::Contains("cannot be downgraded"));
  CHECK(downgrade(server, pb::DowngradeRequest::CANCEL).text ==
        "etcdserver: no inflight downgrade job");
  CHECK(downgrade(server, static_cast<pb::DowngradeRequest::DowngradeAction>(3), "3.4").text ==
        "etcdserver: unknown method");
  server.read_failure = raftkit::Errc::no_leader;
  CHECK(downgrade(server, pb::DowngradeRequest::CANCEL).text == "etcdserver: no leader");
  CHECK((*server.machine).feature_level() == mvcc::FeatureLevel{.level = 4});
}

TEST_CASE("A cluster version has no patch number", "[kvstore][level]") {
  CHECK(cluster_version_of("3.5.24") == "3.5.0");
  CHECK(cluster_version_of("3.10") == "3.10.0");
  for (const char* bad : {"", "3", "3.", ".5", "3..5", "3.5.1.2", "v3.5", "3.5\""})
    CHECK_FALSE(cluster_version_of(bad).has_value());
}

}  // namespace kvstore::test::feature_level_test
