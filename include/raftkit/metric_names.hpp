// The names and descriptions under which raftkit's metrics are exported to Prometheus.
//
// Tier: extend.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/metrics_sink.hpp"

namespace raftkit {

/// The name, description and labels of a series. A character that Prometheus does not allow in a
/// name becomes `_`, and a name with a wrong beginning gets an `x` in front. If a metric of another
/// type has the name already, `_2` is appended.
struct MetricName {
  /// The name of the metric.
  std::string name;
  /// The description in the metric's HELP line.
  std::string help;
  /// The values of the series' labels, by label name.
  std::map<std::string, std::string> labels = {};
};

/// The name of a metric that has one series for each peer. IDs in labels are hexadecimal.
struct PeerMetricName {
  /// The name, the description and the labels that all peers share.
  MetricName name;
  /// The name of the label that holds the peer's ID.
  std::string peer_label;
  /// The name of the label that holds this node's ID. If it is empty, there is no such label.
  std::string self_label = {};
};

/// The names of raftkit's per-peer metrics. A metric without a name is not exported.
struct PeerMetricNames {
  /// The names of the per-peer counters.
  std::map<PeerCounterMetric, PeerMetricName> counters = {};
  /// The name of the gauge that says whether messages can go both to and from a peer.
  std::optional<PeerMetricName> active = {};
  /// The name of the histogram of round-trip times.
  std::optional<PeerMetricName> round_trip = {};
};

/// Returns names for all per-peer metrics. The labels are etcd's, and so are the names if `prefix`
/// is "etcd": PREFIX_network_peer_sent_bytes_total{To}, PREFIX_network_active_peers{Local,Remote},
/// and so on.
[[nodiscard]] PeerMetricNames peer_metric_names(const std::string& prefix);

/// The names of raftkit's metrics. A metric without a name is not exported.
struct RaftMetricNames {
  /// The names of the counters.
  std::map<CounterMetric, MetricName> counters = {};
  /// The names of the counters that are exported as gauges, as etcd does with some.
  std::map<CounterMetric, MetricName> counters_as_gauges = {};
  /// The names of the gauges.
  std::map<GaugeMetric, MetricName> gauges = {};
  /// The names of the histograms.
  std::map<HistogramMetric, MetricName> histograms = {};
  /// The upper bounds of each histogram's buckets, in seconds. The default doubles from 0.1 ms to
  /// 13 s.
  std::map<HistogramMetric, std::vector<double>> bounds = {};
  /// The names of the per-peer metrics.
  PeerMetricNames peers = {};
  /// The names of a Host's gauges, which are exported only once a host reports one.
  std::map<HostGaugeMetric, MetricName> host_gauges = {};
};

/// Returns names for all metrics: PREFIX_raft_leader_changes_total, PREFIX_raft_log_write_seconds,
/// PREFIX_raft_network_peer_sent_bytes_total, PREFIX_raft_host_groups, and so on.
[[nodiscard]] RaftMetricNames raft_metric_names(const std::string& prefix);

/// Returns `count` exponential bucket bounds: `first`, 2 * `first`, 4 * `first`, and so on.
[[nodiscard]] std::vector<double> doubling(double first, int count);

}  // namespace raftkit
