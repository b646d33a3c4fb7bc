// Batching of outgoing messages for each peer.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "raftkit/message.hpp"

namespace raftkit::driver {

/// Each packet costs its receiver a wake-up, and an fsync if it carries entries. A leader therefore
/// delays two kinds of message, for at most kLongestWaitMilliseconds:
///
/// - An append with few entries waits while the leader's own disk is busy with earlier entries. The
///   leader could not acknowledge them sooner anyway.
/// - An append that carries only the commit index waits, because the next append carries that too.
///   It does not wait while writes are rare, or if the follower forwards proposals, because that
///   follower's callers are waiting for the commit index.
///
/// Messages to one peer keep their order. To the protocol this looks like a network that delays
/// messages, and that drops an empty append when another append follows it.
///
/// Owner: driver.
class Outgoing {
 public:
  static constexpr std::uint32_t kLongestWaitMilliseconds = 4;

  enum class Urgency : std::uint8_t { commit_index, entries, immediate };

  /// With fewer than `frequent_writes` writes per tick, the commit index is sent without delay,
  /// because the next append would come too late.
  explicit Outgoing(std::uint32_t frequent_writes) : frequent_writes_(frequent_writes) {}

  void add(Envelope&& envelope);
  /// Calls `send` with all messages for each peer that has one of at least this urgency, and
  /// removes them.
  template <class Send>
  void take(Urgency least, const Send& send) {
    for (auto& [peer, queue] : queues_) {
      if (queue.urgency < least || queue.envelopes.empty()) continue;
      send(queue.envelopes);
      queue.envelopes.clear();
      queue.urgency = Urgency::commit_index;
    }
  }

  /// Called when the disk has finished a write. It writes the entries queued here next, so they
  /// become urgent.
  void on_written();
  void tick();
  /// Writes with pauses between them are not frequent, although no tick has separated them.
  void on_sleep() {
    writes_in_tick_ = 0;
    are_writes_frequent_ = false;
  }
  /// Drops the messages queued for `peer`, just as those in flight are lost.
  void on_disconnected(NodeId peer) { queues_.erase(peer); }

  [[nodiscard]] bool is_empty() const;
  [[nodiscard]] bool are_writes_frequent() const { return are_writes_frequent_; }
  /// Forgets the peers for which nothing is queued.
  void release_memory();

  /// Returns true if messages are queued and no timer is set for them. The caller must then set it.
  [[nodiscard]] bool take_alarm_request();
  void on_alarm();

 private:
  struct Queue {
    std::vector<Envelope> envelopes;
    Urgency urgency = Urgency::commit_index;  // the highest among them
    std::uint8_t forwarding_ticks = 0;        // ticks left in which the peer is a forwarder
  };

  std::map<NodeId, Queue> queues_;
  std::uint32_t frequent_writes_;
  std::uint32_t writes_in_tick_ = 0;
  bool are_writes_frequent_ = false;  // in the last whole tick
  bool is_alarm_set_ = false;
};

}  // namespace raftkit::driver
