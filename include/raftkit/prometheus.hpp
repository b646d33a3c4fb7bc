// Figures in Prometheus' text form: those of raftkit, and the embedder's own.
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

struct MetricName {
  std::string name;
  std::string help;
  std::map<std::string, std::string> labels = {};
};

/// The name of a metric that has one series for each peer. IDs in labels are hexadecimal.
struct PeerMetricName {
  MetricName name;
  std::string peer_label;       ///< takes the peer's ID
  std::string self_label = {};  ///< takes this node's ID; empty: there is no such label
};

/// Names for what raftkit measures of each peer. What has none is not shown.
struct PeerMetricNames {
  std::map<PeerCounterMetric, PeerMetricName> counters = {};
  std::optional<PeerMetricName> active = {};
  std::optional<PeerMetricName> round_trip = {};
};

/// All of them with etcd's labels, and with etcd's names if `prefix` is "etcd":
/// PREFIX_network_peer_sent_bytes_total{To}, PREFIX_network_active_peers{Local,Remote}, and so on.
[[nodiscard]] PeerMetricNames peer_metric_names(const std::string& prefix);

/// Names for what raftkit measures. What has none is not shown.
struct RaftMetricNames {
  std::map<CounterMetric, MetricName> counters = {};
  std::map<CounterMetric, MetricName> counters_as_gauges = {};  ///< as etcd has some
  std::map<GaugeMetric, MetricName> gauges = {};
  std::map<HistogramMetric, MetricName> histograms = {};
  std::map<HistogramMetric, std::vector<double>> bounds = {};  ///< where it is none of the usual
  PeerMetricNames peers = {};
};

/// All of them: PREFIX_raft_leader_changes_total, PREFIX_raft_log_write_seconds,
/// PREFIX_raft_network_peer_sent_bytes_total, and so on.
[[nodiscard]] RaftMetricNames raft_metric_names(const std::string& prefix);

/// `first` and its doubles, `count` in all.
[[nodiscard]] std::vector<double> doubling(double first, int count);

/// What it gives out must not be used when it is gone. Thread-safe.
class Metrics {
 public:
  /// Asked each time the metrics are read.
  using Read = std::function<double()>;

  /// For LaunchOptions::metrics or NodeParts::metrics.
  [[nodiscard]] std::shared_ptr<MetricsSink> make_sink(const RaftMetricNames& names);
  [[nodiscard]] std::shared_ptr<MetricsSink> make_sink(const std::string& prefix) {
    return make_sink(raft_metric_names(prefix));
  }

  [[nodiscard]] prometheus::Counter& counter(const MetricName& name);
  [[nodiscard]] prometheus::Gauge& gauge(const MetricName& name);
  /// `bounds`: the upper ones of the buckets, but for the last, which has none.
  [[nodiscard]] prometheus::Histogram& histogram(const MetricName& name,
                                                 const std::vector<double>& bounds);

  /// Series that are shown only as long as a pointer to them exists. Do not ask for the same series
  /// in one of the other ways, too.
  [[nodiscard]] std::shared_ptr<prometheus::Counter> temporary_counter(const MetricName& name);
  [[nodiscard]] std::shared_ptr<prometheus::Gauge> temporary_gauge(const MetricName& name);
  [[nodiscard]] std::shared_ptr<prometheus::Histogram> temporary_histogram(
      const MetricName& name, const std::vector<double>& bounds);

  /// Of a figure that is counted elsewhere. One that is not there is not shown.
  void counter(const MetricName& name, Read total);
  void gauge(const MetricName& name, Read value);

  /// All of them, in Prometheus' format.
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
