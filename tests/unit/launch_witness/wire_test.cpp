// What the peer protocol says about witnesses.
#include "transport/http/peer_pages.hpp"
#include "unit/launch_witness/sites.hpp"
#include "wire/codec.hpp"

namespace raftkit::launch_witness_test {

TEST_CASE("GET /members marks a witness, and no other member") {
  const auto members = std::make_shared<Membership>();
  members->voters = {NodeId{1}, NodeId{2}};
  members->members = {{.id = NodeId{1}}, {.id = NodeId{2}, .is_witness = true}};

  const auto page = transport::answer(transport::members_request("test"),
                                      {"", ClusterId{1}, members, "client_urls"});

  CHECK(page.body == R"([{"id":1,"peerURLs":[]},{"id":2,"peerURLs":[],"isWitness":true}])"
                     "\n");
  CHECK(transport::read_members(page, "client_urls").value().membership == *members);
}

TEST_CASE("A hollow entry takes three bytes on the wire") {
  AppendRequest append{{Term{2}, Index{0}}, Index{0}, {}};
  for (std::uint64_t index = 1; index <= 1000; ++index)
    append.entries.push_back({{Term{2}, Index{index}}, EntryType::hollow, {}});
  wire::EncodedMessage encoded;

  REQUIRE(wire::Encoder(std::size_t{1} << 20)
              .encode({{}, NodeId{1}, NodeId{2}, Term{2}, append}, encoded));

  CHECK(encoded.bytes < 3 * 1000 + 64);
}

}  // namespace raftkit::launch_witness_test
