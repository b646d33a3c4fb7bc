#include "transport/tcp/inbound_stream.hpp"

#include <algorithm>
#include <array>

#include "wire/notices.hpp"

namespace raftkit::transport {

InboundStream::InboundStream(TcpContextPtr context,
                             Stream stream,
                             const Sender& peer,
                             wire::ConnectionSeed seed,
                             std::function<void(Error)> on_closed)
    : context_(std::move(context)),
      stream_(std::move(stream)),
      peer_(peer),
      parser_(seed, context_->options.max_message_bytes),
      decoder_(context_->options.max_message_bytes),
      on_closed_(std::move(on_closed)),
      last_received_(Clock::now()),
      timer_(context_->executor) {}

void InboundStream::start(std::span<const std::byte> received) {
  tick();
  context_->count(peer_.node, PeerCounterMetric::received_bytes, received.size());
  while (!received.empty()) {
    for (const auto room : parser_.prepare()) {
      const auto part = received.first(std::min(received.size(), room.size()));
      std::copy(part.begin(), part.end(), room.begin());
      parser_.commit(part.size());
      received = received.subspan(part.size());
    }
    if (!deliver()) return;
  }
  read();
}

void InboundStream::close() {
  on_closed_ = nullptr;
  timer_.cancel();
  stream_.close();
}

void InboundStream::read() {
  const auto room = parser_.prepare();
  const std::array<asio::mutable_buffer, 2> buffers = {
      asio::mutable_buffer(room[0].data(), room[0].size()),
      asio::mutable_buffer(room[1].data(), room[1].size())};
  stream_.async_read_some(
      buffers, [self = shared_from_this()](boost::system::error_code ec, std::size_t count) {
        if (!self->on_closed_) return;
        if (ec) return self->end(Error(Errc::peer_unreachable, describe(ec)));
        self->last_received_ = Clock::now();
        self->context_->count(self->peer_.node, PeerCounterMetric::received_bytes, count);
        self->parser_.commit(count);
        if (self->deliver()) self->read();
      });
}

bool InboundStream::deliver() {
  while (on_closed_) {
    auto received = parser_.next();
    if (const auto ping = parser_.take_ping()) {
      if (PeerMeter* const meter = context_->meter(peer_.node))
        meter->on_ping(*ping, last_received_);
    }
    if (received && !*received) return true;
    auto delivered = received ? deliver(**received) : Result<void>(std::move(received).error());
    if (!delivered) end(std::move(delivered).error());
  }
  return false;
}

Result<void> InboundStream::deliver(const wire::ReceivedMessage& received) {
  if (auto admitted = context_->admit_program(program_); !admitted) return admitted;
  if (received.is_exchange) return deliver_exchange(received);
  if (received.is_notices) return deliver_notices(received);
  auto envelope = decoder_.decode(received);
  if (!envelope) return std::move(envelope).error();
  if (!is_addressed(envelope->from, envelope->to)) return misdirected(envelope->from, envelope->to);
  if (std::holds_alternative<SnapshotRequest>(envelope->message))
    return Error(Errc::malformed, "a SnapshotRequest arrived on the message connection");
  if (wire::needs_groups(*envelope) && !admit_groups()) return {};
  if (context_->handler != nullptr)
    context_->handler->on_message(*std::move(envelope), peer_.store);
  return {};
}

Result<void> InboundStream::deliver_exchange(const wire::ReceivedMessage& received) {
  auto exchange = wire::decode_exchange(received);
  if (!exchange) return std::move(exchange).error();
  if (!is_addressed(exchange->from, exchange->to)) return misdirected(exchange->from, exchange->to);
  if (exchange->group != GroupId{} && !admit_groups()) return {};
  raftkit::transport::deliver(*context_, *std::move(exchange));
  return {};
}

Result<void> InboundStream::deliver_notices(const wire::ReceivedMessage& received) {
  if (!carries_groups_)
    return Error(Errc::malformed, "notices arrived on a connection that carries no groups");
  auto notices = wire::decode_notices(received);
  if (!notices) return std::move(notices).error();
  if (!is_addressed(notices->from, notices->to)) return misdirected(notices->from, notices->to);
  if (context_->group_handler != nullptr)
    context_->group_handler->on_notices(peer_.node, peer_.store, std::move(notices->body));
  return {};
}

bool InboundStream::admit_groups() {
  if (!carries_groups_) context_->count(peer_.node, PeerCounterMetric::receive_failures);
  return carries_groups_;
}

bool InboundStream::is_addressed(NodeId from, NodeId to) const {
  return from == peer_.node && to == context_->identity.node;
}

Error InboundStream::misdirected(NodeId from, NodeId to) const {
  return {Errc::member_mismatch,
          "a message from " + to_string(from) + " to " + to_string(to) +
              " came over the connection from " + to_string(peer_.node) + " to " +
              to_string(context_->identity.node)};
}

void InboundStream::tick() {
  timer_.expires_at(next_beat(Clock::duration(context_->options.idle_timeout) / 4));
  timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (ec || !self->on_closed_) return;
    const auto now = Clock::now();
    if (self->leave_at_ && now >= *self->leave_at_)
      return self->end(Error(Errc::peer_not_found, "the node is no longer a peer"));
    // Whoever was stopped himself for a while has not listened: that says nothing about the peer.
    const auto idle_timeout = self->context_->options.idle_timeout;
    if (now - self->timer_.expiry() >= idle_timeout / 2) self->last_received_ = now;
    if (now - self->last_received_ >= idle_timeout)
      return self->end(Error(Errc::timed_out, "idle timeout: the peer has stopped sending data"));
    self->tick();
  });
}

void InboundStream::end(Error why) {
  const auto on_closed = std::exchange(on_closed_, nullptr);
  close();
  if (on_closed) on_closed(std::move(why));
}

}  // namespace raftkit::transport
