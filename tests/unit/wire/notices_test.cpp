// Tests of what version 3 of the protocol adds to the encoding: notices, member IDs and groups.
#include "wire/notices.hpp"

#include <span>
#include <string>

#include <catch2/catch.hpp>

#include "wire/exchange.hpp"
#include "wire/frame_writer.hpp"

namespace raftkit::wire::notices_test {

namespace {

/// The result points into `encoded`, which has at most one payload.
ReceivedMessage as_received(const EncodedMessage& encoded) {
  const auto body =
      encoded.payloads.empty() ? std::span<const std::byte>() : encoded.payloads[0].span();
  return {encoded.group, std::as_bytes(std::span(encoded.head)), body, nullptr};
}

}  // namespace

TEST_CASE("Notices are decoded as they were encoded", "[wire][groups]") {
  const Notices sent{NodeId{1}, NodeId{2}, Bytes::copy_of(std::string(GENERATE(0U, 5'000U), 'n'))};
  EncodedMessage encoded;
  encode(sent, encoded);

  const Notices arrived = decode_notices(as_received(encoded)).value();

  CHECK(arrived.from == sent.from);
  CHECK(arrived.to == sent.to);
  CHECK(arrived.body == sent.body);
  CHECK(encoded.bytes <= size_bytes(sent));
}

TEST_CASE("Notices without addresses or with a damaged head are refused", "[wire][groups]") {
  EncodedMessage encoded;
  encode(Notices{NodeId{1}, NodeId{}, {}}, encoded);
  CHECK(decode_notices(as_received(encoded)).error() == Errc::malformed);

  encode(Notices{NodeId{1}, NodeId{2}, {}}, encoded);
  encoded.head += '\xff';
  CHECK(decode_notices(as_received(encoded)).error() == Errc::malformed);
}

TEST_CASE("Notices over the message limit are not written", "[wire][groups]") {
  FrameWriter writer({}, 1000);
  const Notices large{NodeId{1}, NodeId{2}, Bytes::copy_of(std::string(1000, 'n'))};

  CHECK(writer.begin(large).error() == Errc::message_too_large);
  CHECK_FALSE(writer.is_busy(MessageClass::control));
}

TEST_CASE("An exchange keeps its group", "[wire][groups]") {
  EncodedMessage encoded;
  encode(Exchange{NodeId{1}, NodeId{2}, 3, Exchange::Reply{Errc::not_leader}, GroupId{7}}, encoded);

  CHECK(decode_exchange(as_received(encoded)).value().group == GroupId{7});
}

TEST_CASE("A message without member IDs has the bytes of version 2", "[wire][groups]") {
  using std::string_literals::operator""s;
  EncodedMessage encoded;

  REQUIRE(Encoder(1000).encode({GroupId{}, NodeId{1}, NodeId{2}, Term{3}, TimeoutNow{}}, encoded));

  CHECK(encoded.head == "\x09\x01\0\0\0\0\0\0\0\x11\x02\0\0\0\0\0\0\0\x18\x03\xc2\x01\0"s);
}

}  // namespace raftkit::wire::notices_test
