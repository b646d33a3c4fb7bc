// Leases as clients meet them.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "one_line.hpp"

namespace kvstore::test {

namespace {

using etcdserverpb::LeaseGrantResponse;
using etcdserverpb::LeaseKeepAliveRequest;
using etcdserverpb::LeaseKeepAliveResponse;
using etcdserverpb::LeaseLeasesResponse;
using etcdserverpb::LeaseTimeToLiveResponse;

const std::string kLease = "/etcdserverpb.Lease/";

auto grant(LoneServer& server, std::int64_t id, std::int64_t ttl) {
  LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(ttl);
  return server.ask<LeaseGrantResponse>(kLease + "LeaseGrant", request);
}

/// Without the header.
template <class Response>
std::string text_of(Response response) {
  response.clear_header();
  return one_line(response);
}

std::string time_to_live(LoneServer& server, std::int64_t id) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(true);
  return text_of(
      server.wait_for(server.ask<LeaseTimeToLiveResponse>(kLease + "LeaseTimeToLive", request)));
}

LeaseKeepAliveRequest renewal_of(std::int64_t id) {
  LeaseKeepAliveRequest request;
  request.set_id(id);
  return request;
}

auto renew(LoneServer& server, std::int64_t id) {
  return server.ask<LeaseKeepAliveResponse>(kLease + "LeaseKeepAlive", renewal_of(id));
}

void put_with_lease(LoneServer& server, const std::string& key, std::int64_t lease) {
  PutRequest request = put_of(key);
  request.set_lease(lease);
  (void)server.wait_for(server.ask<PutResponse>("/etcdserverpb.KV/Put", request));
}

void lease_two_keys(LoneServer& server) {
  CHECK(server.wait_for(grant(server, 7, 30)).ttl() == 30);
  put_with_lease(server, "a", 7);
  put_with_lease(server, "b", 7);
}

}  // namespace

TEST_CASE("A lease that is revoked takes its keys along, in one revision", "[kvstore][lease]") {
  LoneServer server;
  lease_two_keys(server);
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(7);
  const auto revoke = [&] {
    return server.ask<etcdserverpb::LeaseRevokeResponse>(kLease + "LeaseRevoke", request);
  };
  CHECK(server.wait_for(revoke()).header().revision() == 4);
  CHECK(server.machine.read(everything()).value().kvs().empty());
  CHECK(time_to_live(server, 7) == "ID: 7 TTL: -1");
  CHECK(server.refusal_of(revoke()).text == "etcdserver: requested lease not found");
}

TEST_CASE("A lease whose client does not come back takes its keys along", "[kvstore][lease]") {
  LoneServer server;
  lease_two_keys(server);
  server.advance(std::chrono::seconds(29));
  CHECK(time_to_live(server, 7) == R"(ID: 7 TTL: 1 grantedTTL: 30 keys: "a" keys: "b")");
  server.advance(std::chrono::seconds(1));
  CHECK(server.machine.read(everything()).value().kvs().empty());
  CHECK(time_to_live(server, 7) == "ID: 7 TTL: -1");
}

TEST_CASE("What cannot be granted is refused in etcd's words", "[kvstore][lease]") {
  LoneServer server;
  CHECK(server.wait_for(grant(server, 7, 0)).ttl() == 2);
  CHECK(server.refusal_of(grant(server, 7, 10)).text == "etcdserver: lease already exists");
  CHECK(server.refusal_of(grant(server, 8, 9'000'000'001)).text ==
        "etcdserver: too large lease TTL");
  const auto chosen = server.wait_for(grant(server, 0, 10));
  CHECK(chosen.id() > 0);

  const auto all = server.wait_for(
      server.ask<LeaseLeasesResponse>(kLease + "LeaseLeases", etcdserverpb::LeaseLeasesRequest()));
  REQUIRE(all.leases_size() == 2);
  CHECK(all.leases(0).id() == 7);
  CHECK(all.leases(1).id() == chosen.id());
}

TEST_CASE("Leases are listed in the order in which they end", "[kvstore][lease]") {
  LoneServer server;
  for (const std::int64_t ttl : {50, 20, 80})
    (void)server.wait_for(grant(server, 100 - ttl, ttl));
  CHECK(text_of(server.wait_for(server.ask<LeaseLeasesResponse>(
            kLease + "LeaseLeases", etcdserverpb::LeaseLeasesRequest()))) ==
        "leases { ID: 80 } leases { ID: 50 } leases { ID: 20 }");
}

TEST_CASE("A client with too many unanswered renewals has to wait, and its stream goes on",
          "[kvstore][lease]") {
  LoneServer server;
  server.provide_lease(7);
  const auto stream = renew(server, 7);
  std::size_t sent = 1;
  for (; stream->handler->can_receive() && sent < 20'000; ++sent)
    stream->handler->receive(renewal_of(7).SerializeAsString());
  CHECK(sent == 10'000);

  server.run_until([&] { return stream->responses.size() == sent; });
  CHECK(stream->handler->can_receive());
  CHECK_FALSE(stream->status);
}

TEST_CASE("One stream renews any leases, and tells which are gone", "[kvstore][lease]") {
  LoneServer server;
  server.provide_lease(7);
  const auto stream = renew(server, 7);
  server.advance(std::chrono::seconds(50));
  stream->handler->receive(renewal_of(8).SerializeAsString());
  stream->handler->receive(renewal_of(7).SerializeAsString());
  stream->handler->receive_end();

  server.run_until([&] { return stream->status.has_value(); });
  CHECK(stream->status->is_ok());
  std::vector<std::string> told;
  for (const LeaseKeepAliveResponse& response : stream->responses)
    told.push_back(text_of(response));
  CHECK(told == std::vector<std::string>{"ID: 7 TTL: 60", "ID: 8", "ID: 7 TTL: 60"});
  server.advance(std::chrono::seconds(59));
  CHECK(time_to_live(server, 7) == "ID: 7 TTL: 1 grantedTTL: 60");
}

}  // namespace kvstore::test
