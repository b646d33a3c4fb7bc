// The transport interface that lets the groups of a Host share its connections.
//
// Tier: expert.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// The callbacks through which a GroupTransport delivers to the host. The transport calls them
/// under the same rules as those of TransportHandler.
class GroupHandler {
 public:
  GroupHandler() = default;
  GroupHandler(const GroupHandler&) = delete;
  GroupHandler(GroupHandler&&) = delete;
  GroupHandler& operator=(const GroupHandler&) = delete;
  GroupHandler& operator=(GroupHandler&&) = delete;
  virtual ~GroupHandler() = default;

  /// Delivers what another host has passed to GroupTransport::queue_notices(). `from` and `store`
  /// are those of the connection's handshake.
  virtual void on_notices(NodeId from, StoreId store, Bytes notices) = 0;

  /// Reports that no bulk message waits for `peer`, as GroupTransport::report_when_drained() has
  /// asked.
  virtual void on_drained(NodeId peer) = 0;

  /// Delivers a request for a group other than 0, by the rules of RequestHandler::on_request().
  virtual void on_group_request(GroupId group, NodeId from, std::uint64_t id, Bytes request) = 0;
  /// Delivers a reply for a group other than 0, by the rules of RequestHandler::on_reply().
  virtual void on_group_reply(GroupId group,
                              NodeId from,
                              std::uint64_t id,
                              Result<Bytes> reply) = 0;
};

/// An optional interface of a Transport, which a Host requires and detects with dynamic_cast.
/// raftkit's TCP and loopback transports implement it.
///
/// A connection *carries groups* if both of its ends have a GroupHandler. Messages and snapshots on
/// it arrive with their Envelope::group, from_member and to_member, and Introduction::is_host is
/// true. On any other connection the peer would take every message for one of its only group. The
/// transport therefore sends nothing on it but group 0 without member IDs, and accepts nothing
/// else from it.
///
/// Threads: the same rules as for Transport.
class GroupTransport {
 public:
  GroupTransport() = default;
  GroupTransport(const GroupTransport&) = delete;
  GroupTransport(GroupTransport&&) = delete;
  GroupTransport& operator=(const GroupTransport&) = delete;
  GroupTransport& operator=(GroupTransport&&) = delete;
  virtual ~GroupTransport() = default;

  /// Sets the receiver of notices, and of the groups' requests and replies. Call it at most once,
  /// before Transport::start(). From then on, the control queue of a peer must hold a few messages
  /// of each group: raftkit's transports multiply their `max_control_queue_bytes` by 8.
  virtual void set_group_handler(GroupHandler& handler) = 0;

  /// Returns whether `peer` is connected and the connection carries groups.
  [[nodiscard]] virtual bool carries_groups(NodeId peer) const = 0;

  /// Queues the host's own message to another host: at most 256 KiB that the transport does not
  /// interpret. It is a control message, and keeps its order among the other control messages. It
  /// leaves with the next Transport::send(), whose list may be empty, so that both share a packet.
  /// It is dropped whenever another message would be, and unless carries_groups().
  virtual void queue_notices(NodeId to, Bytes notices) = 0;

  /// Returns the size of the bulk messages that wait for `peer`; 0 for an unknown peer.
  [[nodiscard]] virtual std::size_t queued_bytes(NodeId peer) const = 0;

  /// Calls GroupHandler::on_drained() once, as soon as no bulk message waits for `peer`. The call
  /// may be left out if the connection breaks. Asking again before it comes yields no second call.
  virtual void report_when_drained(NodeId peer) = 0;

  /// Queues a request for a group other than 0, by the rules of RequestTransport::send_request().
  ///
  /// Errors:
  /// - not_supported: `to` is connected, but the connection carries no groups.
  /// - Those of RequestTransport::send_request().
  [[nodiscard]] virtual Result<void> send_group_request(GroupId group,
                                                        NodeId to,
                                                        std::uint64_t id,
                                                        Bytes request) = 0;
  /// Queues a reply for a group other than 0, by the rules of RequestTransport::send_reply(). The
  /// errors are those of send_group_request().
  [[nodiscard]] virtual Result<void> send_group_reply(GroupId group,
                                                      NodeId to,
                                                      std::uint64_t id,
                                                      Result<Bytes> reply) = 0;
};

}  // namespace raftkit
