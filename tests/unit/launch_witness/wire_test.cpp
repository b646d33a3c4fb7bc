// What the peer protocol says about witnesses.
#include "transport/http/peer_pages.hpp"
#include "unit/launch_witness/sites.hpp"
#include "unit/transport/raw_peer.hpp"
#include "wire/codec.hpp"

namespace raftkit::launch_witness_test {

namespace {

constexpr std::string_view kWitnessHeader = "X-Raftkit-Witnesses: 1\r\n";

/// Returns the text as version 0.2.0 sends it.
std::string without_header(std::string text) {
  return text.erase(text.find(kWitnessHeader), kWitnessHeader.size());
}

transport::Hello hello_to(const NodeStatus& member) {
  return {.cluster = member.cluster,
          .from = Sites::kAdded,
          .to = member.id,
          .store = StoreId{7},
          .nonce = 5};
}

bool answer_predates_witnesses(const std::string& text, const transport::Hello& hello) {
  transport::HttpResponseReader reader;
  const auto response = reader.feed(std::as_bytes(std::span(text))).value();
  return transport::read_welcome(response.value(), hello).value().introduction().predates_witnesses;
}

}  // namespace

TEST_CASE("A peer that answers without the witness header predates witnesses") {
  const transport::Hello hello{
      .cluster = ClusterId{1}, .from = NodeId{2}, .to = NodeId{3}, .store = StoreId{4}};
  const std::string answer = to_text(
      transport::to_response({.cluster = hello.cluster, .from = hello.to, .store = StoreId{5}}));

  CHECK_FALSE(answer_predates_witnesses(answer, hello));
  CHECK(answer_predates_witnesses(without_header(answer), hello));
}

TEST_CASE("A caller that predates witnesses is refused only if the cluster has a witness") {
  const bool has_witness = GENERATE(false, true);
  Sites sites(2, {has_witness ? "m1" : ""});
  sites.found();
  sites.add(MemberOperation::make_learner);
  const transport::Hello hello = hello_to(sites.node(0).status());
  const std::string reason = "runs a version that does not know witnesses";

  test::RawPeer older(sites.url(0));
  older.write(without_header(to_text(transport::to_request(hello, "test"))));

  if (has_witness) {
    CHECK_THAT(older.read().value_or("the connection stayed open"),
               Catch::Contains("X-Raftkit-Error: protocol_mismatch") && Catch::Contains(reason));
    wait_until([&] { return sites.log(0).mention(reason); });
  } else {
    CHECK_THAT(older.read("\r\n\r\n").value_or(""), Catch::StartsWith("HTTP/1.1 101 "));
  }
  CHECK(refusal(test::RawPeer(sites.url(0)).greet(hello)) == "accepted");
}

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
