// Messages that wait a moment for others to the same peer.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "raftkit/message.hpp"

namespace raftkit::driver {

/// Each packet costs its receiver a wake-up, and a sync if it brings entries. So a leader lets two
/// kinds of message wait, for kLongestWaitMilliseconds at most:
///
/// - A few entries, while its own disk is busy with earlier ones: it could not answer for them
/// sooner.
/// - An append that only tells the commit index: the next append tells it, too. Not to a follower
///   that forwards proposals, whose callers wait for just that, nor while writes are rare.
///
/// Messages to one peer keep their order. To the protocol this is a network that delays, and that
/// loses an empty append when another append follows it.
///
/// Owner: driver.
class Outgoing {
 public:
  static constexpr std::uint32_t kLongestWaitMilliseconds = 4;

  enum class Urgency : std::uint8_t { commit_index, entries, immediate };

  /// With fewer than `frequent_writes` in a tick, the next append would come too late.
  explicit Outgoing(std::uint32_t frequent_writes) : frequent_writes_(frequent_writes) {}

  void add(Envelope envelope);
  /// All messages to the peers for which one of at least this urgency waits.
  [[nodiscard]] std::vector<Envelope> take(Urgency least);

  /// The disk has finished a write, and goes on with the entries that wait here.
  void on_written();
  void tick();
  /// What waits for `peer` is lost like what was on its way.
  void on_disconnected(NodeId peer) { queues_.erase(peer); }

  /// True if messages wait and no alarm is set for them; the caller sets it.
  [[nodiscard]] bool take_alarm_request();
  void on_alarm();

 private:
  struct Queue {
    std::vector<Envelope> envelopes;
    Urgency urgency = Urgency::commit_index;  // the highest among them
    std::uint8_t forwarding_ticks = 0;        // for so long the peer counts as one that forwards
  };

  std::map<NodeId, Queue> queues_;
  std::uint32_t frequent_writes_;
  std::uint32_t writes_in_tick_ = 0;
  bool are_writes_frequent_ = false;  // in the last whole tick
  bool is_alarm_set_ = false;
};

}  // namespace raftkit::driver
