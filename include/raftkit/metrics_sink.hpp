// Where raftkit's numbers go.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include "raftkit/types.hpp"

namespace raftkit {

/// Values that only grow.
enum class CounterMetric : std::uint8_t {
  leader_changes,       ///< times a different leader became known
  proposals_failed,     ///< of any kind, that this node took or refused: answered with an error
  proposals_committed,  ///< entries committed, as seen here
  proposals_applied,    ///< entries applied here
  reads_failed,         ///< linearizable reads answered with an error
  log_syncs,            ///< durable log writes, each one sync
  log_bytes,            ///< payload bytes handed to the log
  late_heartbeats,      ///< ticks that came more than one interval late
  messages_sent,
  messages_received,
  snapshots_sent,
  snapshots_received,
  damage_found,  ///< in a state, a snapshot or the log
  repairs,       ///< that have ended well
  comparisons,   ///< of digests
};

/// Values that go up and down.
enum class GaugeMetric : std::uint8_t {
  has_leader,  ///< 0 or 1
  is_leader,   ///< 0 or 1
  term,
  commit_index,
  applied_index,
  proposals_pending,  ///< of any kind, waiting here for their result
  relies_on_witness,  ///< 0 or 1; see NodeStatus
  repairing,          ///< 0 or 1; see ReplicaHealth
  suspended,          ///< 0 or 1
  disputed,           ///< 0 or 1; see DigestComparison
};

/// Values of a Host as a whole; HostStatus describes them. A single Node reports none.
enum class HostGaugeMetric : std::uint8_t {
  groups,
  leaders,
  leaderless,
  awake,
  waiting,
  held_bytes,
  log_bytes,
  holding_log,  ///< the number of such groups
  failed,       ///< the number of such replicas
};

/// Durations in seconds.
enum class HistogramMetric : std::uint8_t {
  log_write,  ///< one group of batches, written and durable
  apply,      ///< one batch of commands
  snapshot_save,
};

/// Values that only grow, one of each for every peer.
enum class PeerCounterMetric : std::uint8_t {
  sent_bytes,        ///< of frames and snapshots; a snapshot counts when its connection ends
  received_bytes,    ///< likewise
  send_failures,     ///< messages that were dropped, and snapshots that were not delivered
  receive_failures,  ///< connections that timed out or carried damage, and snapshots that failed
  disconnections,    ///< times that the peer ceased to be active
  snapshots_sent,
  snapshot_send_failures,
  snapshots_received,
  snapshot_receive_failures,
};

/// Receives the measurements of one peer. It is destroyed when that node is no longer a peer, or
/// the transport stops. Must not block and must not call back. Owner: the transport's executor.
class PeerMetricsSink {
 public:
  virtual ~PeerMetricsSink() = default;

  virtual void add(PeerCounterMetric counter, std::uint64_t amount) = 0;
  /// Whether messages can go both to and from the peer. False until it is first called.
  virtual void set_active(bool is_active) = 0;
  virtual void observe_round_trip(double seconds) = 0;
};

/// Implement it to receive measurements. Thread-safe: called from all of raftkit's threads. Must
/// not block and must not call back. If a method throws, that measurement is lost.
class MetricsSink {
 public:
  virtual ~MetricsSink() = default;

  virtual void add(CounterMetric counter, std::uint64_t amount) = 0;
  virtual void set(GaugeMetric gauge, std::uint64_t value) = 0;
  virtual void observe(HistogramMetric histogram, double seconds) = 0;

  /// Node `self` has a new peer. Null: it is not measured. A sink that wraps another one must
  /// forward this call.
  [[nodiscard]] virtual std::unique_ptr<PeerMetricsSink> open_peer(NodeId /*self*/,
                                                                   NodeId /*peer*/) {
    return nullptr;
  }

  /// Called by a Host when the value has changed. A sink that wraps another one must forward this
  /// call.
  virtual void set_host_gauge(HostGaugeMetric /*gauge*/, std::uint64_t /*value*/) {}
};

// All that there are.
inline constexpr std::array kCounterMetrics = {
    CounterMetric::leader_changes,
    CounterMetric::proposals_failed,
    CounterMetric::proposals_committed,
    CounterMetric::proposals_applied,
    CounterMetric::reads_failed,
    CounterMetric::log_syncs,
    CounterMetric::log_bytes,
    CounterMetric::late_heartbeats,
    CounterMetric::messages_sent,
    CounterMetric::messages_received,
    CounterMetric::snapshots_sent,
    CounterMetric::snapshots_received,
    CounterMetric::damage_found,
    CounterMetric::repairs,
    CounterMetric::comparisons,
};
inline constexpr std::array kGaugeMetrics = {
    GaugeMetric::has_leader,
    GaugeMetric::is_leader,
    GaugeMetric::term,
    GaugeMetric::commit_index,
    GaugeMetric::applied_index,
    GaugeMetric::proposals_pending,
    GaugeMetric::relies_on_witness,
    GaugeMetric::repairing,
    GaugeMetric::suspended,
    GaugeMetric::disputed,
};
inline constexpr std::array kHostGaugeMetrics = {
    HostGaugeMetric::groups,
    HostGaugeMetric::leaders,
    HostGaugeMetric::leaderless,
    HostGaugeMetric::awake,
    HostGaugeMetric::waiting,
    HostGaugeMetric::held_bytes,
    HostGaugeMetric::log_bytes,
    HostGaugeMetric::holding_log,
    HostGaugeMetric::failed,
};
inline constexpr std::array kHistogramMetrics = {
    HistogramMetric::log_write,
    HistogramMetric::apply,
    HistogramMetric::snapshot_save,
};

/// "leader_changes", and so on: the names above.
[[nodiscard]] std::string_view to_string(CounterMetric counter);
[[nodiscard]] std::string_view to_string(GaugeMetric gauge);
[[nodiscard]] std::string_view to_string(HostGaugeMetric gauge);
[[nodiscard]] std::string_view to_string(HistogramMetric histogram);

}  // namespace raftkit
