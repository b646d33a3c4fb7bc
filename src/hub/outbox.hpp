// The messages of a turn, and the bulk messages that wait for room on a connection.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <vector>

#include "raftkit/message.hpp"

#include "hub/ports.hpp"

namespace raftkit::hub {

/// Collects the messages of all groups, so that a turn makes one send. The transport gets only a
/// window of bulk messages for each host. The rest waits here, where the groups take turns by
/// bytes. Otherwise one group that catches up would fill the transport's queue, and the messages of
/// all groups would be delayed or dropped.
///
/// Owner: hub.
class Outbox {
 public:
  Outbox(std::size_t window_bytes, HostPorts& ports) : window_bytes_(window_bytes), ports_(ports) {}

  /// `envelope` is addressed to a host.
  void add(Envelope&& envelope) { leaving_.push_back(std::move(envelope)); }

  /// A group whose messages to a host were dropped, because too many of them were waiting.
  struct Overflow {
    GroupId group;
    NodeId host;
  };
  /// Sends what may be sent. With `has_notices`, it calls the transport even without messages.
  [[nodiscard]] std::vector<Overflow> send(bool has_notices);

  /// Drops what waits for a host whose connection broke, just as what is in flight is lost.
  void drop(NodeId host) { backlogs_.erase(host); }
  void drop(GroupId group);

  /// Returns whether so much waits for `host` that no more should be read from the disk for it.
  [[nodiscard]] bool is_congested(NodeId host) const;

 private:
  struct Queue {
    std::list<Envelope> envelopes;
    std::size_t bytes = 0;
  };
  struct Backlog {
    std::map<GroupId, Queue> groups;
    GroupId next;  // whose turn it is, or the one after it
    std::size_t bytes = 0;
  };

  /// Returns the bytes that the transport may still get for `host` in this turn.
  std::size_t& room(NodeId host);
  void serve(NodeId host, Backlog& backlog);
  /// Returns whether the message may leave in this turn. If so, it uses up room.
  [[nodiscard]] bool passes(const Envelope& envelope);
  /// Returns false if the message was dropped.
  [[nodiscard]] bool hold(Envelope envelope);

  std::size_t window_bytes_;
  HostPorts& ports_;
  std::vector<Envelope> leaving_;                      // of this turn
  std::vector<std::pair<NodeId, std::size_t>> rooms_;  // of this turn
  std::map<NodeId, Backlog> backlogs_;                 // none is empty between turns
};

}  // namespace raftkit::hub
