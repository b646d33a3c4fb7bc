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
  std::string name;
  std::string help;
  std::map<std::string, std::string> labels = {};
};

/// The name of a metric that has one series for each peer. IDs in labels are hexadecimal.
struct PeerMetricName {
  MetricName name;
  std::string peer_label;       ///< the label that holds the peer's ID
  std::string self_label = {};  ///< the label that holds this node's ID; empty for none
};

/// The names of raftkit's per-peer metrics. A metric without a name is not exported.
struct PeerMetricNames {
  std::map<PeerCounterMetric, PeerMetricName> counters = {};
  std::optional<PeerMetricName> active = {};
  std::optional<PeerMetricName> round_trip = {};
};

/// Returns names for all per-peer metrics. The labels are etcd's, and so are the names if `prefix`
/// is "etcd": PREFIX_network_peer_sent_bytes_total{To}, PREFIX_network_active_peers{Local,Remote},
/// and so on.
[[nodiscard]] PeerMetricNames peer_metric_names(const std::string& prefix);

/// The names of raftkit's metrics. A metric without a name is not exported.
struct RaftMetricNames {
  std::map<CounterMetric, MetricName> counters = {};
  std::map<CounterMetric, MetricName> counters_as_gauges = {};  ///< etcd exports some as gauges
  std::map<GaugeMetric, MetricName> gauges = {};
  std::map<HistogramMetric, MetricName> histograms = {};
  std::map<HistogramMetric, std::vector<double>> bounds = {};  ///< overrides the default buckets
  PeerMetricNames peers = {};
  std::map<HostGaugeMetric, MetricName> host_gauges = {};  ///< exported only once a Host reports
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
  [[nodiscard]] std::shared_ptr<MetricsSink> make_sink(const std::string& prefix) {
    return make_sink(raft_metric_names(prefix));
  }

  [[nodiscard]] prometheus::Counter& counter(const MetricName& name);
  [[nodiscard]] prometheus::Gauge& gauge(const MetricName& name);
  /// `bounds` are the upper bounds of the buckets, without the last bucket's (+Inf).
  [[nodiscard]] prometheus::Histogram& histogram(const MetricName& name,
                                                 const std::vector<double>& bounds);

  /// These series are exported only while a pointer to them exists. Do not also request the same
  /// series through counter(), gauge() or histogram().
  [[nodiscard]] std::shared_ptr<prometheus::Counter> temporary_counter(const MetricName& name);
  [[nodiscard]] std::shared_ptr<prometheus::Gauge> temporary_gauge(const MetricName& name);
  [[nodiscard]] std::shared_ptr<prometheus::Histogram> temporary_histogram(
      const MetricName& name, const std::vector<double>& bounds);

  /// Exports a value that is maintained elsewhere. If the callback is empty, nothing is exported.
  void counter(const MetricName& name, Read total);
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
