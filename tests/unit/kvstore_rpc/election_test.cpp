// Elections that the server holds for its clients.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "one_line.hpp"
#include "proto/election.pb.h"

namespace kvstore::test {

namespace {

using v3electionpb::CampaignResponse;
using v3electionpb::LeaderKey;
using v3electionpb::LeaderResponse;
using v3electionpb::ProclaimResponse;
using v3electionpb::ResignResponse;

const std::string kService = "/v3electionpb.Election/";

auto campaign(LoneServer& server, std::int64_t lease, const std::string& value) {
  server.provide_lease(lease);
  v3electionpb::CampaignRequest request;
  request.set_name("post");
  request.set_lease(lease);
  request.set_value(value);
  return server.ask<CampaignResponse>(kService + "Campaign", request);
}

auto proclaim(LoneServer& server, const LeaderKey& leader, const std::string& value) {
  v3electionpb::ProclaimRequest request;
  *request.mutable_leader() = leader;
  request.set_value(value);
  return server.ask<ProclaimResponse>(kService + "Proclaim", request);
}

auto resign(LoneServer& server, const LeaderKey& leader) {
  v3electionpb::ResignRequest request;
  *request.mutable_leader() = leader;
  return server.ask<ResignResponse>(kService + "Resign", request);
}

auto ask_for_leader(LoneServer& server, const std::string& method) {
  v3electionpb::LeaderRequest request;
  request.set_name("post");
  return server.ask<LeaderResponse>(kService + method, request);
}

}  // namespace

TEST_CASE("The first client that campaigns leads until it resigns", "[kvstore][election]") {
  LoneServer server;
  CHECK(server.refusal_of(ask_for_leader(server, "Leader")).text == "election: no leader");
  const LeaderKey first = server.wait_for(campaign(server, 0xa, "one")).leader();
  CHECK(one_line(first) == R"(name: "post" key: "post/a" rev: 2 lease: 10)");
  const auto second = campaign(server, 0xb, "two");
  server.run_until([&] { return server.watch_count() == 1; });
  CHECK(server.wait_for(ask_for_leader(server, "Leader")).kv().value() == "one");

  (void)server.wait_for(resign(server, first));
  CHECK(server.wait_for(second).leader().key() == "post/b");
  CHECK(server.wait_for(ask_for_leader(server, "Leader")).kv().value() == "two");
}

TEST_CASE("Only the leader can proclaim", "[kvstore][election]") {
  LoneServer server;
  const LeaderKey leader = server.wait_for(campaign(server, 1, "one")).leader();
  (void)server.wait_for(proclaim(server, leader, "more"));
  CHECK(server.wait_for(ask_for_leader(server, "Leader")).kv().value() == "more");

  (void)server.wait_for(resign(server, leader));
  (void)server.wait_for(resign(server, leader));
  CHECK(server.refusal_of(proclaim(server, leader, "too late")).text == "election: not leader");
  const auto nameless = server.ask<ProclaimResponse>(kService + "Proclaim", LeaderKey());
  CHECK(server.refusal_of(nameless).text == "\"leader\" field must be provided");
}

TEST_CASE("A leader that campaigns again proclaims", "[kvstore][election]") {
  LoneServer server;
  (void)server.wait_for(campaign(server, 1, "one"));
  CHECK(server.wait_for(campaign(server, 1, "one")).leader().rev() == 2);
  CHECK(server.machine.view()->revision() == 2);
  CHECK(server.wait_for(campaign(server, 1, "two")).leader().rev() == 2);
  CHECK(server.wait_for(ask_for_leader(server, "Leader")).kv().value() == "two");
}

TEST_CASE("An abandoned campaign does not depose the leader that its retry has made",
          "[kvstore][election]") {
  LoneServer server;
  (void)server.wait_for(campaign(server, 1, "one"));
  campaign(server, 1, "one")->go_away();
  (void)server.wait_for(ask_for_leader(server, "Leader"));
  CHECK(server.wait_for(ask_for_leader(server, "Leader")).kv().key() == "post/1");
}

TEST_CASE("An observer is told of each leader and what it proclaims", "[kvstore][election]") {
  LoneServer server;
  const auto observer = ask_for_leader(server, "Observe");
  const auto hears = [&](const std::string& value) {
    server.run_until([&] {
      return !observer->responses.empty() && observer->responses.back().kv().value() == value;
    });
  };
  server.run_until([&] { return server.watch_count() == 1; });
  const LeaderKey first = server.wait_for(campaign(server, 1, "one")).leader();
  hears("one");
  (void)server.wait_for(proclaim(server, first, "more"));
  hears("more");
  const auto second = campaign(server, 2, "two");
  (void)server.wait_for(resign(server, first));
  hears("two");
  CHECK(observer->responses.size() == 3);

  observer->go_away();
  (void)server.wait_for(second);
  CHECK(server.watch_count() == 0);
}

}  // namespace kvstore::test
