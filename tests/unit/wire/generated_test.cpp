// raftkit's encoders against the code that protoc generates from raftkit.proto, field by field.
#include <algorithm>
#include <variant>

#include <catch2/catch.hpp>

#include "support/property.hpp"
#include "unit/wire/random_messages.hpp"
#include "wire/exchange.hpp"
#include "wire/notices.hpp"
#include "wire/raftkit.pb.h"

namespace raftkit::test::generated_test {

void describe_payloads(auto& to, const auto& items) {
  const bool has_types =
      std::ranges::any_of(items, [](const auto& each) { return each.type != EntryType::normal; });
  for (const auto& each : items) {
    if (has_types) to.add_entry_types(static_cast<std::uint32_t>(each.type));
    to.add_payload_bytes(static_cast<std::uint32_t>(each.payload.size()));
  }
}

void fill(proto::Envelope& envelope, const VoteRequest& from) {
  auto& to = *envelope.mutable_vote_request();
  to.set_kind(static_cast<proto::VoteKind>(from.kind));
  to.set_last_term(from.last.term.value);
  to.set_last_index(from.last.index.value);
  to.set_priority(from.priority);
}

void fill(proto::Envelope& envelope, const VoteResponse& from) {
  auto& to = *envelope.mutable_vote_response();
  to.set_kind(static_cast<proto::VoteKind>(from.kind));
  to.set_granted(from.granted);
  to.set_commit_term(from.commit.term.value);
  to.set_commit_index(from.commit.index.value);
  to.set_outranks(from.outranks);
}

void fill(proto::Envelope& envelope, const AppendRequest& from) {
  auto& to = *envelope.mutable_append_request();
  to.set_previous_term(from.previous.term.value);
  to.set_previous_index(from.previous.index.value);
  to.set_commit(from.commit.value);
  for (const Entry& each : from.entries)
    to.add_entry_terms(each.id.term.value);
  describe_payloads(to, from.entries);
}

void fill(proto::Envelope& envelope, const AppendResponse& from) {
  auto& to = *envelope.mutable_append_response();
  to.set_index(from.index.value);
  if (!from.rejection) return;
  to.set_rejected(true);
  to.set_hint_term(from.rejection->hint.term.value);
  to.set_hint_index(from.rejection->hint.index.value);
}

void fill(proto::Envelope& envelope, const HeartbeatRequest& from) {
  auto& to = *envelope.mutable_heartbeat_request();
  to.set_commit(from.commit.value);
  to.set_read_round(from.read_round);
  to.set_to_witness(from.to_witness);
}

void fill(proto::Envelope& envelope, const HeartbeatResponse& from) {
  auto& to = *envelope.mutable_heartbeat_response();
  to.set_read_round(from.read_round);
  to.set_wants_state(from.wants_state.value);
}

void fill(proto::Envelope& envelope, const SnapshotRequest& from) {
  auto& to = *envelope.mutable_snapshot_request();
  to.set_last_term(from.snapshot.last.term.value);
  to.set_last_index(from.snapshot.last.index.value);
  to.set_membership(std::string(encode(*from.snapshot.membership).view()));
  to.set_state_bytes(from.state_bytes);
}

void fill(proto::Envelope& envelope, const TransferRequest& from) {
  auto& to = *envelope.mutable_transfer_request();
  to.set_target(from.target.value);
}

void fill(proto::Envelope& envelope, const TimeoutNow& /*from*/) {
  envelope.mutable_timeout_now();
}

void fill(proto::Envelope& envelope, const ProposeRequest& from) {
  auto& to = *envelope.mutable_propose_request();
  to.set_incarnation(from.tag.incarnation);
  to.set_sequence(from.tag.sequence);
  describe_payloads(to, from.proposals);
}

void fill(proto::Envelope& envelope, const ProposeResponse& from) {
  auto& to = *envelope.mutable_propose_response();
  to.set_incarnation(from.tag.incarnation);
  to.set_sequence(from.tag.sequence);
  if (!from.first) return;
  to.set_appended(true);
  to.set_first_term(from.first->term.value);
  to.set_first_index(from.first->index.value);
}

void fill(proto::Envelope& envelope, const ReadIndexRequest& from) {
  auto& to = *envelope.mutable_read_index_request();
  to.set_read(from.read.value);
  to.set_reader_term(from.reader_term.value);
}

void fill(proto::Envelope& envelope, const ReadIndexResponse& from) {
  auto& to = *envelope.mutable_read_index_response();
  to.set_read(from.read.value);
  to.set_index(from.index.value);
}

TEST_CASE("Every message has the bytes of its generated class", "[wire][format]") {
  check_property("both encoders agree", [] {
    const Envelope envelope = *any_envelope();
    proto::Envelope expected;
    expected.set_from(envelope.from.value);
    expected.set_to(envelope.to.value);
    expected.set_term(envelope.term.value);
    expected.set_from_member(envelope.from_member.value);
    expected.set_to_member(envelope.to_member.value);
    expected.set_report(std::string(envelope.report.view()));
    std::visit([&](const auto& message) { generated_test::fill(expected, message); },
               envelope.message);

    wire::EncodedMessage encoded;
    RC_ASSERT(wire::Encoder(std::size_t{16} << 20).encode(envelope, encoded).has_value());
    RC_ASSERT(encoded.head == expected.SerializeAsString());
  });
}

TEST_CASE("Requests and replies have the bytes of their generated class", "[wire][format]") {
  using wire::Exchange;
  const std::uint64_t id = GENERATE(std::uint64_t{0}, ~std::uint64_t{0});
  proto::Exchange expected;
  expected.set_from(1);
  expected.set_to(2);
  expected.set_id(id);
  wire::EncodedMessage encoded;

  wire::encode(Exchange{NodeId{1}, NodeId{2}, id, Exchange::Request{}}, encoded);
  CHECK(encoded.head == expected.SerializeAsString());

  expected.set_is_reply(true);
  wire::encode(Exchange{NodeId{1}, NodeId{2}, id, Exchange::Reply{Bytes()}}, encoded);
  CHECK(encoded.head == expected.SerializeAsString());

  expected.set_error(static_cast<std::uint32_t>(Errc::stopped));
  wire::encode(Exchange{NodeId{1}, NodeId{2}, id, Exchange::Reply{Errc::stopped}}, encoded);
  CHECK(encoded.head == expected.SerializeAsString());
}

TEST_CASE("Notices have the bytes of their generated class", "[wire][format]") {
  proto::Notices expected;
  expected.set_from(1);
  expected.set_to(2);
  wire::EncodedMessage encoded;

  wire::encode(wire::Notices{NodeId{1}, NodeId{2}, {}}, encoded);

  CHECK(encoded.head == expected.SerializeAsString());
}

}  // namespace raftkit::test::generated_test
