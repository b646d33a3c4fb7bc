#include "transport/tcp/own_urls.hpp"

#include <catch2/catch.hpp>

namespace raftkit::transport::own_urls_test {

namespace {

using Urls = std::vector<std::string>;

LocalIdentity started_with(Urls urls) {
  return {ClusterId{1}, NodeId{1}, StoreId{1}, "n", std::move(urls)};
}

MembershipPtr recording(Urls urls) {
  Membership membership;
  membership.voters = {NodeId{1}};
  membership.members = {{NodeId{1}, "n", std::move(urls), {}, {}}};
  return std::make_shared<const Membership>(std::move(membership));
}

Hello hello_of(const OwnUrls& own) {
  Hello hello;
  own.advertise(hello);
  return hello;
}

}  // namespace

TEST_CASE("A node announces its new URLs until they are recorded, and never again",
          "[transport][own_urls]") {
  OwnUrls own(started_with({"http://new:1"}), true);
  own.update(recording({"http://old:1"}));
  CHECK_FALSE(hello_of(own).are_urls_recorded);
  CHECK(hello_of(own).peer_urls == Urls{"http://new:1"});

  own.update(recording({"http://new:1"}));
  own.update(recording({"http://updated:1"}));
  CHECK(hello_of(own).are_urls_recorded);
  CHECK(hello_of(own).peer_urls == Urls{"http://updated:1"});
  CHECK(hello_of(own).fallback_urls == Urls{"http://new:1"});
}

TEST_CASE("A node whose URLs are left over or missing advertises the recorded ones",
          "[transport][own_urls]") {
  const Urls configured = GENERATE(Urls{"http://left-over:1"}, Urls{});
  OwnUrls own(started_with(configured), configured.empty());
  own.update(recording({"http://updated:1"}));
  CHECK(hello_of(own).are_urls_recorded);
  CHECK(hello_of(own).peer_urls == Urls{"http://updated:1"});
  CHECK(hello_of(own).fallback_urls == configured);
}

TEST_CASE("A node with more recorded URLs than a handshake takes can still call",
          "[transport][own_urls]") {
  OwnUrls own(started_with({"http://a:1"}), true);
  own.update(recording(Urls(17, "http://a:1")));
  CHECK(read_hello(to_request(hello_of(own), "host")));
}

}  // namespace raftkit::transport::own_urls_test
