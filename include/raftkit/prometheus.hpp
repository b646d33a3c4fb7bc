// A Prometheus metrics registry for raftkit's metrics and the application's own.
//
//   raftkit::Metrics metrics;
//   options.metrics = metrics.make_sink("jobs");
//   metrics.gauge({"jobs_waiting", "Jobs that wait."}, [&] { return queue.size(); });
//   ... GET /metrics answers metrics.text(), as text/plain; version=0.0.4
//
// Tier: extend.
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

#include "raftkit/metric_names.hpp"
#include "raftkit/metrics_sink.hpp"

namespace raftkit {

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
