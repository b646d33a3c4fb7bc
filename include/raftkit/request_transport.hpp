// The transport interface for unreplicated node-to-node requests and their replies.
//
// Tier: expert.
#pragma once

#include <cstdint>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// The callbacks through which a RequestTransport delivers to the node. The transport calls them
/// under the same rules as those of TransportHandler.
class RequestHandler {
 public:
  RequestHandler() = default;
  RequestHandler(const RequestHandler&) = delete;
  RequestHandler(RequestHandler&&) = delete;
  RequestHandler& operator=(const RequestHandler&) = delete;
  RequestHandler& operator=(RequestHandler&&) = delete;
  virtual ~RequestHandler() = default;

  /// Delivers a request, whose reply must carry the same `id`. `from` has been checked against the
  /// connection's handshake.
  virtual void on_request(NodeId from, std::uint64_t id, Bytes request) = 0;

  /// Delivers the other node's reply, or its error code without the message.
  virtual void on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) = 0;

  /// Reports that the connection which carries replies from `peer` has broken. Replies in flight
  /// are lost. TransportHandler::on_peer() reports on the connection that carries requests.
  virtual void on_lost(NodeId peer) = 0;
};

/// An optional second interface of a Transport, which the node detects with dynamic_cast. If the
/// transport does not implement it, Node::async_request() can reach only the node itself.
///
/// Requests and replies arrive at most once and unaltered, and may be lost. They are not ordered
/// relative to Raft messages. They must not delay the messages of Transport::send() for long.
///
/// Threads: the same rules as for Transport.
class RequestTransport {
 public:
  RequestTransport() = default;
  RequestTransport(const RequestTransport&) = delete;
  RequestTransport(RequestTransport&&) = delete;
  RequestTransport& operator=(const RequestTransport&) = delete;
  RequestTransport& operator=(RequestTransport&&) = delete;
  virtual ~RequestTransport() = default;

  /// Sets the receiver of requests and replies. Call it before start(), or on the executor. The
  /// transport drops whatever arrives earlier.
  virtual void set_request_handler(RequestHandler& handler) = 0;

  /// Queues a request. Its reply arrives with the same `id`. Never blocks and never calls the
  /// handler. After an error nothing is sent. Errors:
  /// - peer_not_found: `to` is not a known peer.
  /// - peer_unreachable: the peer is not connected, or could not reply.
  /// - not_supported: the peer's version does not support requests.
  /// - overloaded: too much is queued for the peer.
  /// - message_too_large: the request exceeds the size limit.
  [[nodiscard]] virtual Result<void> send_request(NodeId to, std::uint64_t id, Bytes request) = 0;

  /// Queues a reply, under the same rules as send_request(). If `reply` is an error, only its code
  /// is sent. A code that is not one of raftkit's becomes io_error.
  [[nodiscard]] virtual Result<void> send_reply(NodeId to,
                                                std::uint64_t id,
                                                Result<Bytes> reply) = 0;
};

}  // namespace raftkit
