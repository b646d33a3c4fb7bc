// A Prometheus metrics registry for raftkit's metrics and the application's own.
//
//   raftkit::Metrics metrics;
//   options.metrics = metrics.make_sink("jobs");
//   metrics.gauge({"jobs_waiting", "Jobs that wait."}, [&] { return queue.size(); });
//   ... GET /metrics answers metrics.text(), as text/plain; version=0.0.4
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <prometheus/counter.h>
#include <prometheus/family.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>
#include <string>
#include <utility>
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

/// A registry of metrics. The sinks and series that it returns must not be used after it has been
/// destroyed. Thread-safe.
class Metrics {
 public:
  /// A callback that text() calls each time it collects the metrics.
  using Read = std::function<double()>;

  /// Creates a sink for the `metrics` of LaunchOptions, NodeParts, HostLaunchOptions or HostParts.
  [[nodiscard]] std::shared_ptr<MetricsSink> make_sink(const RaftMetricNames& names);
  /// Creates a sink that exports all of raftkit's metrics, with the names that raft_metric_names()
  /// gives for `prefix`.
  [[nodiscard]] std::shared_ptr<MetricsSink> make_sink(const std::string& prefix) {
    return make_sink(raft_metric_names(prefix));
  }

  /// Returns the counter with this name and these labels, and creates it if necessary.
  [[nodiscard]] prometheus::Counter& counter(const MetricName& name);
  /// Returns the gauge with this name and these labels, and creates it if necessary.
  [[nodiscard]] prometheus::Gauge& gauge(const MetricName& name);
  /// Returns the histogram with this name and these labels, and creates it if necessary. `bounds`
  /// are the upper bounds of the buckets, without the last bucket's (+Inf).
  [[nodiscard]] prometheus::Histogram& histogram(const MetricName& name,
                                                 const std::vector<double>& bounds);

  /// Returns a counter that is exported only while a pointer to it exists. Do not also request the
  /// same series through counter().
  [[nodiscard]] std::shared_ptr<prometheus::Counter> temporary_counter(const MetricName& name);
  /// Returns a gauge that is exported only while a pointer to it exists. Do not also request the
  /// same series through gauge().
  [[nodiscard]] std::shared_ptr<prometheus::Gauge> temporary_gauge(const MetricName& name);
  /// Returns a histogram that is exported only while a pointer to it exists. Do not also request
  /// the same series through histogram().
  [[nodiscard]] std::shared_ptr<prometheus::Histogram> temporary_histogram(
      const MetricName& name, const std::vector<double>& bounds);

  /// Exports the result of `total` as a counter. If the callback is empty, nothing is exported.
  void counter(const MetricName& name, Read total);
  /// Exports the result of `value` as a gauge. If the callback is empty, nothing is exported.
  void gauge(const MetricName& name, Read value);

  /// Returns all metrics in the Prometheus text format.
  [[nodiscard]] std::string text();

 private:
  struct Temporaries {
    std::mutex mutex;  // guards `holders`, and adding and removing these series
    std::map<const void*, std::size_t> holders;
  };

  template <class Series, class... Arguments>
  std::shared_ptr<Series> hold(prometheus::Family<Series>& family, const Arguments&... arguments);

  prometheus::Registry registry_;
  std::mutex mutex_;  // guards what follows, and that each total is counted once
  std::vector<std::pair<prometheus::Counter*, Read>> totals_;
  std::vector<std::pair<prometheus::Gauge*, Read>> values_;
  std::shared_ptr<Temporaries> temporaries_ = std::make_shared<Temporaries>();
};

}  // namespace raftkit
