#include "wire/exchange.hpp"

#include <utility>

#include "wire/codec_checks.hpp"
#include "wire/raftkit.pb.h"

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
  proto::Exchange head;
  head.set_from(exchange.from.value);
  head.set_to(exchange.to.value);
  head.set_id(exchange.id);
  if (const auto* reply = std::get_if<Exchange::Reply>(&exchange.content)) {
    head.set_is_reply(true);
    if (!reply->outcome) head.set_error(number_of(reply->outcome.error()));
  }
  (void)head.AppendToString(&encoded.head);  // fails only beyond 2 GiB
  const Bytes* body = body_of(exchange);
  if (body != nullptr && !body->empty()) encoded.payloads.push_back(*body);
  encoded.bytes = encoded.head.size() + (body == nullptr ? 0 : body->size());
}

Result<Exchange> decode_exchange(const ReceivedMessage& received) {
  proto::Exchange head;
  if (!head.ParseFromArray(received.head.data(), static_cast<int>(received.head.size())))
    return Error(Errc::malformed, "the request head is not a valid protocol buffer");
  if (head.from() == 0 || head.to() == 0)
    return Error(Errc::malformed, "the request has no sender or no receiver");
  Exchange exchange{NodeId{head.from()}, NodeId{head.to()}, head.id(), {}, received.group};
  if (head.error() != 0) {
    exchange.content = Exchange::Reply{static_cast<Errc>(head.error())};
    return exchange;
  }
  Bytes body = received.owner != nullptr ? Bytes::aliasing(received.owner, received.payloads)
                                         : Bytes::copy_of(received.payloads);
  if (head.is_reply())
    exchange.content = Exchange::Reply{std::move(body)};
  else
    exchange.content = Exchange::Request{std::move(body)};
  return exchange;
}

}  // namespace raftkit::wire
