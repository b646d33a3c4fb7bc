// The interface that receives raftkit's metrics, and the lists of those metrics.
//
// Tier: extend.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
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
  /// The times that a state, a snapshot or the log has failed a check.
  damage_found,
  /// The completed repairs of a state, a snapshot or the log.
  repairs,
  /// The completed comparisons of the replicas' digests.
  comparisons,
};

/// Values that go up and down.
enum class GaugeMetric : std::uint8_t {
  has_leader,  ///< 0 or 1
  is_leader,   ///< 0 or 1
  term,
  commit_index,
  applied_index,
  proposals_pending,  ///< of any kind, waiting here for their result
  /// It is 1 while this leader commits with a witness (NodeStatus::relies_on_witness), else 0.
  relies_on_witness,
  /// It is 1 while the replica fetches another member's state, else 0.
  repairing,
  /// It is 1 while the replica is suspended and waits for Node::repair(), else 0.
  suspended,
  /// It is 1 while the replicas differ and no majority shows which are right, else 0.
  disputed,
  /// The number of peers that the node ignores, because they have another history.
  differing_peers,
  /// It is 1 while the node waits for a stored verdict to be lifted, else 0.
  has_verdict,
};

/// Values of a Host as a whole; HostStatus describes them. A single Node reports none.
enum class HostGaugeMetric : std::uint8_t {
  /// The number of groups that are running.
  groups,
  /// The number of groups that this host leads.
  leaders,
  /// The number of groups whose leader this host does not know.
  leaderless,
  /// The number of groups that are awake.
  awake,
  /// The number of groups that wait to wake.
  waiting,
  /// The memory that the proposals and entries of all groups take.
  held_bytes,
  /// The disk space that the shared log uses, without spare segments.
  log_bytes,
  /// The number of groups that keep the log above HostOptions::max_log_bytes.
  holding_log,
  /// The number of stored replicas that have stopped with an error, or could not start.
  failed,
};

/// Durations in seconds.
enum class HistogramMetric : std::uint8_t {
  log_write,  ///< one group of batches, written and durable
  apply,      ///< one batch of commands
  snapshot_save,
  /// A command of a Service that has succeeded, from the call to its answer.
  propose_done,
  /// One that has failed, and is never applied.
  propose_failed,
  /// One that has ended with commit_unknown.
  propose_unknown,
  /// A Replica::query() that has succeeded.
  query_done,
  /// One that has failed.
  query_failed,
  /// A read of a Service's own replica that has succeeded.
  read_done,
  /// One that has failed.
  read_failed,
};

/// Values that only grow, one of each for every peer.
enum class PeerCounterMetric : std::uint8_t {
  /// The bytes of frames and snapshots sent. A snapshot counts when its connection ends.
  sent_bytes,
  /// The bytes of frames and snapshots received. A snapshot counts when its connection ends.
  received_bytes,
  /// The messages that were dropped, and the snapshots that were not delivered.
  send_failures,
  /// The incoming connections that timed out or carried damage, and the snapshots that failed.
  receive_failures,
  /// The times that the peer has ceased to be active.
  disconnections,
  /// The snapshots that were delivered to the peer.
  snapshots_sent,
  /// The snapshots for the peer whose transfer has failed.
  snapshot_send_failures,
  /// The snapshots that were received from the peer.
  snapshots_received,
  /// The snapshots from the peer whose transfer has failed.
  snapshot_receive_failures,
};

/// Receives the measurements of one peer. It is destroyed when that node is no longer a peer, or
/// the transport stops. Must not block and must not call back. Owner: the transport's executor.
class PeerMetricsSink {
 public:
  virtual ~PeerMetricsSink() = default;

  /// Adds `amount` to one of the peer's counters.
  virtual void add(PeerCounterMetric counter, std::uint64_t amount) = 0;
  /// Whether messages can go both to and from the peer. False until it is first called.
  virtual void set_active(bool is_active) = 0;
  /// Records one round-trip time to the peer.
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

  /// Returns the sink for a new peer of the node `self`, or null to leave that peer unmeasured. A
  /// sink that wraps another one must forward this call.
  [[nodiscard]] virtual std::unique_ptr<PeerMetricsSink> open_peer(NodeId /*self*/,
                                                                   NodeId /*peer*/) {
    return nullptr;
  }

  /// Sets a gauge of a Host, which calls this when the value has changed. A sink that wraps another
  /// one must forward this call.
  virtual void set_host_gauge(HostGaugeMetric /*gauge*/, std::uint64_t /*value*/) {}

  /// Returns all metrics in Prometheus' text format, or an empty string. Only a request for
  /// /metrics on the status port calls it, on a thread of that port.
  [[nodiscard]] virtual std::string prometheus_text() { return {}; }
};

/// All values of CounterMetric.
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
/// All values of GaugeMetric.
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
    GaugeMetric::differing_peers,
    GaugeMetric::has_verdict,
};
/// All values of HostGaugeMetric.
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
/// All values of HistogramMetric.
inline constexpr std::array kHistogramMetrics = {
    HistogramMetric::log_write,
    HistogramMetric::apply,
    HistogramMetric::snapshot_save,
    HistogramMetric::propose_done,
    HistogramMetric::propose_failed,
    HistogramMetric::propose_unknown,
    HistogramMetric::query_done,
    HistogramMetric::query_failed,
    HistogramMetric::read_done,
    HistogramMetric::read_failed,
};

/// Returns the name of the enumerator, such as "leader_changes".
[[nodiscard]] std::string_view to_string(CounterMetric counter);
/// Returns the name of the enumerator, such as "has_leader".
[[nodiscard]] std::string_view to_string(GaugeMetric gauge);
/// Returns the name of the enumerator, such as "groups".
[[nodiscard]] std::string_view to_string(HostGaugeMetric gauge);
/// Returns the name of the enumerator, such as "log_write".
[[nodiscard]] std::string_view to_string(HistogramMetric histogram);

}  // namespace raftkit
