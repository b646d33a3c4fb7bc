#include "wire/exchange.hpp"

#include <utility>

#include "base/protobuf_wire.hpp"
#include "wire/codec_checks.hpp"

namespace raftkit::wire {

namespace {

/// A code of another category means nothing on the other side.
std::uint32_t number_of(const Error& error) {
  const error_code code =
      error.code().category() == error_category() ? error.code() : make_error_code(Errc::io_error);
  return static_cast<std::uint32_t>(code.value());
}

const Bytes* body_of(const Exchange& exchange) {
  if (const auto* request = std::get_if<Exchange::Request>(&exchange.content))
    return &request->body;
  const auto& reply = std::get<Exchange::Reply>(exchange.content);
  return reply.outcome ? &*reply.outcome : nullptr;
}

}  // namespace

std::size_t size_bytes(const Exchange& exchange) {
  const Bytes* body = body_of(exchange);
  return kMessageOverheadBytes + (body == nullptr ? 0 : body->size());
}

void encode(const Exchange& exchange, EncodedMessage& encoded) {
  encoded.clear();
  encoded.group = exchange.group;
  base::ProtoWriter head(std::move(encoded.head));
  head.fixed64(1, exchange.from.value);
  head.fixed64(2, exchange.to.value);
  head.fixed64(3, exchange.id);
  if (const auto* reply = std::get_if<Exchange::Reply>(&exchange.content)) {
    head.varint(4, 1);
    if (!reply->outcome) head.varint(5, number_of(reply->outcome.error()));
  }
  encoded.head = head.take();
  const Bytes* body = body_of(exchange);
  if (body != nullptr && !body->empty()) encoded.payloads.push_back(*body);
  encoded.bytes = encoded.head.size() + (body == nullptr ? 0 : body->size());
}

Result<Exchange> decode_exchange(const ReceivedMessage& received) {
  Exchange exchange;
  exchange.group = received.group;
  bool is_reply = false;
  std::uint32_t error = 0;
  base::ProtoReader head(
      {reinterpret_cast<const char*>(received.head.data()), received.head.size()});
  while (const auto field = head.next()) {
    if (field == 1) exchange.from = NodeId{head.number()};
    if (field == 2) exchange.to = NodeId{head.number()};
    if (field == 3) exchange.id = head.number();
    if (field == 4) is_reply = head.number() != 0;
    if (field == 5) error = static_cast<std::uint32_t>(head.number());
  }
  if (head.failed())
    return Error(Errc::malformed, "the request head is not a valid protocol buffer");
  if (exchange.from == NodeId{0} || exchange.to == NodeId{0})
    return Error(Errc::malformed, "the request has no sender or no receiver");
  if (error != 0) {
    exchange.content = Exchange::Reply{static_cast<Errc>(error)};
    return exchange;
  }
  Bytes body = received.owner != nullptr ? Bytes::aliasing(received.owner, received.payloads)
                                         : Bytes::copy_of(received.payloads);
  if (is_reply)
    exchange.content = Exchange::Reply{std::move(body)};
  else
    exchange.content = Exchange::Request{std::move(body)};
  return exchange;
}

}  // namespace raftkit::wire
